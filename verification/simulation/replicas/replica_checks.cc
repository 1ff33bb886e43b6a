// What is required of read replicas: long polls miss nothing, and after the faults they have the
// cluster's state, and serve it.
#include <algorithm>
#include <utility>

#include "common/base/concat.h"
#include "verification/simulation/replicas/replicas.h"

namespace tidemark::simulation {
namespace {

// The page claims that nothing has changed from its beginning up to this index.
uint64_t QuietTo(const protocol::ChangePage& page) {
  return page.changes.empty() ? page.since.index : page.changes.front().index - 1;
}

}  // namespace

std::vector<int> Replicas::Connected(const std::array<bool, kMaxNodes>& healthy) const {
  std::vector<int> connected;
  const auto feeds = [&](int upstream) {
    return IsReplica(upstream) ? std::ranges::count(connected, upstream) > 0
                               : healthy[static_cast<size_t>(upstream)];
  };
  for (size_t round = 0; round < hosts_.size(); ++round) {
    for (const Host& host : hosts_) {
      const auto is_good = [&](int upstream) {
        return feeds(upstream) && !host.StaysBad(upstream);
      };
      if (!feeds(host.endpoint) && std::ranges::any_of(host.plan->upstreams, is_good)) {
        connected.push_back(host.endpoint);
      }
    }
  }
  return connected;
}

std::string Replicas::WhatLags(const std::array<bool, kMaxNodes>& healthy) const {
  const safety::Past& past = world_.reference.past();
  for (const int endpoint : Connected(healthy)) {
    const Host& host = HostAt(endpoint);
    const replica::Copy* const copy = host.core->copy();
    if (copy == nullptr) return Concat(host.name, " has no copy");
    if (copy->position() != past.At(past.last_index())) {
      return Concat(host.name, " is at index ", copy->position()->index, " of ", past.last_index(),
                    past.Holds(*copy->position()) ? "" : ", in a history that was lost");
    }
    // In a slow cluster, a round can take longer than the usual bound.
    if (!world_.plan.slow && !IsReady(endpoint)) return Concat(host.name, " is not fresh");
    const auto is_overdue = [this](const auto& request) { return request.second <= now_us(); };
    if (std::ranges::any_of(host.unanswered, is_overdue)) {
      return Concat(host.name, " leaves a request waiting");
    }
  }
  return "";
}

void Replicas::JudgeEnd(const std::array<bool, kMaxNodes>& healthy) {
  if (const std::string lag = WhatLags(healthy); !lag.empty()) {
    return world_.safety_checker->Fail("replicas catch up",
                                       Concat(lag, ", although it can reach a healthy node"));
  }
  for (const int endpoint : Connected(healthy)) {
    Host* const host = &HostAt(endpoint);
    if (const std::string fault = FaultOfCopy(*host); !fault.empty()) {
      world_.safety_checker->Fail("convergence", Concat("the copy of ", host->name, " ", fault));
    } else if (!ServesAtOnce(host)) {
      world_.safety_checker->Fail(
          "replicas catch up",
          Concat(host->name, " does not answer the newest token from its copy"));
    }
  }
}

std::string Replicas::FaultOfCopy(const Host& host) const {
  const safety::ReferenceExecutor& reference = world_.reference;
  const replica::Copy& copy = *host.core->copy();
  const uint64_t index = reference.last_index();
  check::KeyRange range;
  if (!host.plan->prefix.empty()) range.KeepPrefix(host.plan->prefix);
  const std::vector<std::string> keys = reference.KeysAt(range, index);
  for (const std::string& key : keys) {
    const safety::ReferenceExecutor::Version& version = reference.VersionAt(key, index);
    const kv::Item* const item = copy.data().ItemOf(key);
    if (item == nullptr) return Concat("lacks the key ", key);
    if (item->text() != *version.value || copy.MetaOf(*item) != reference.MetaAt(version, index)) {
      return Concat("has another version of the key ", key);
    }
  }
  // A copy cannot tell that it was loaded from a corrupted state, which has one more key.
  const size_t extra = copy.data().size() - keys.size();
  const bool may_be_odd = world_.plan.Has(InjectionKind::kOddState);
  return extra <= (may_be_odd ? 1 : 0) ? "" : Concat("has ", extra, " keys too many");
}

// The clients' polls cannot show a missed change, because they do not know where "now" was. At a
// fresh replica it is within a second of the poll's arrival, by a clock that may be slow.
void Replicas::BeginPoll(Host* host) {
  constexpr int64_t kBeginsWithinUs = 1'200'000;
  const std::optional<Duration> age = host->core->statistics(host->clock.Read(now_us())).age;
  if (host->poll || now_us() < host->paused_until_us || !age || *age > Duration::Millis(1'000))
    return;
  host->poll = Poll{now_us() + kBeginsWithinUs};
  PlanEvent(host->poll->begun_by_us, Happening::kPollHasBegun,
            static_cast<uint32_t>(host->endpoint));
  const protocol::ChangesRequest poll{.max_wait = Duration::Millis(6'000), .bounds = {Duration()}};
  replica::Input input = protocol::ClientRequest{{kPoller}, poll};
  Step(host, {&input, 1}, {});
  PlanWake(host, now_us());
}

void Replicas::PollHasBegun(Host* host) const {
  if (host->poll && host->poll->begun_by_us == now_us())
    host->poll->begun_by = world_.reference.last_index();
}

void Replicas::JudgePoll(Host* host, const protocol::Reply& reply) const {
  const std::optional<uint64_t> begun_by = std::exchange(host->poll, {})->begun_by;
  const auto* const ok = std::get_if<protocol::ChangesOk>(&reply.body);
  if (ok == nullptr || !begun_by || former_) return;
  const uint64_t quiet_to = QuietTo(ok->page);
  for (uint64_t index = *begun_by + 1; index <= std::min(quiet_to, world_.reference.last_index());
       ++index) {
    if (world_.reference.at(index).changes.empty()) continue;
    return world_.safety_checker->Fail(
        "changes",
        Concat("a long poll at ", host->name, " has missed the change at index ", index));
  }
}

// The clients' own polls seldom have a write so close behind them that it can overtake them.
void Replicas::PollBefore(int endpoint, const Call* write) {
  if (write->ordinal % 3 != 0) return;
  protocol::ChangesRequest poll{.max_wait = Duration::Millis(write->ordinal % 2 == 0 ? 0 : 200)};
  if (write->ordinal % 5 != 0) poll.bounds.max_staleness = Duration();
  Ask(endpoint, {{kPollerBeforeWrite, std::ssize(polled_writes_)}, poll});
  polled_writes_.push_back(write);
}

void Replicas::JudgePollBeforeWrite(const Host& host, const protocol::Reply& reply) const {
  const Call& write = *polled_writes_[static_cast<size_t>(reply.to.request)];
  const auto* const ok = std::get_if<protocol::ChangesOk>(&reply.body);
  // A write that was sent twice may have taken another way.
  if (ok == nullptr || former_ || write.arrivals > 1 || write.executed_at == 0) return;
  if (QuietTo(ok->page) < write.executed_at ||
      world_.reference.at(write.executed_at).changes.empty())
    return;
  world_.safety_checker->Fail("changes",
                              Concat("a poll at ", host.name, " has missed the write at index ",
                                     write.executed_at, ", which arrived there after it"));
}

bool Replicas::ServesAtOnce(Host* host) const {
  const safety::Past& past = world_.reference.past();
  const std::string& prefix = host->plan->prefix;
  const protocol::RywReadRequest read{.key = prefix.empty() ? "0" : prefix,
                                      .prefer_follower = true};
  replica::Input input =
      protocol::ClientRequest{{"last", 0, /*in_session=*/true}, read, past.At(past.last_index())};
  const replica::Output& out = host->core->Step(host->clock.Read(now_us()), {&input, 1});
  return std::ranges::any_of(out.replies, [](const protocol::Reply& reply) {
    return reply.to.client == "last" && ServerOf(reply.body) != nullptr;
  });
}

}  // namespace tidemark::simulation
