// What is required of read replicas: long polls miss nothing, and after the faults they have the
// cluster's state, and serve it.
#include <algorithm>
#include <utility>

#include "common/base/concat.h"
#include "verification/simulation/replicas/replicas.h"

namespace tidemark::simulation {
namespace {

// The page claims that nothing has changed from its beginning up to this index.
uint64_t UnchangedUpTo(const protocol::ChangePage& page) {
  return page.changes.empty() ? page.since.index : page.changes.front().index - 1;
}

}  // namespace

std::vector<int> Replicas::ReplicasWithHealthyUpstream(
    const std::array<bool, kMaxNodes>& is_healthy) const {
  std::vector<int> connected;
  const auto can_feed = [&](int upstream) {
    return IsReplica(upstream) ? std::ranges::count(connected, upstream) > 0
                               : is_healthy[static_cast<size_t>(upstream)];
  };
  for (size_t round = 0; round < hosts_.size(); ++round) {
    for (const Host& host : hosts_) {
      const auto is_usable = [&](int upstream) {
        return can_feed(upstream) && !host.IsBrokenUpstream(upstream);
      };
      if (!can_feed(host.endpoint) && std::ranges::any_of(host.plan->upstreams, is_usable)) {
        connected.push_back(host.endpoint);
      }
    }
  }
  return connected;
}

std::string Replicas::DescribeLag(const std::array<bool, kMaxNodes>& is_healthy) const {
  const safety::TermHistory& term_history = context_.reference.term_history();
  for (const int endpoint : ReplicasWithHealthyUpstream(is_healthy)) {
    const Host& host = HostAt(endpoint);
    const replica::LocalCopy* const copy = host.core->copy();
    if (copy == nullptr) return Concat(host.name, " has no copy");
    if (copy->position() != term_history.SessionAt(term_history.last_index())) {
      return Concat(host.name, " is at index ", copy->position()->index, " of ",
                    term_history.last_index(),
                    term_history.IsValid(*copy->position()) ? "" : ", in a history that was lost");
    }
    // In a slow cluster, a round can take longer than the usual bound.
    if (!context_.plan.slowness && !IsReady(endpoint)) return Concat(host.name, " is not fresh");
    const auto is_overdue = [this](const auto& request) { return request.second <= now_us(); };
    if (std::ranges::any_of(host.reply_deadlines, is_overdue)) {
      return Concat(host.name, " leaves a request waiting");
    }
  }
  return "";
}

void Replicas::CheckFinalState(const std::array<bool, kMaxNodes>& is_healthy) {
  if (const std::string lag = DescribeLag(is_healthy); !lag.empty()) {
    return context_.safety_checker->RecordViolation(
        "replicas catch up", Concat(lag, ", although it can reach a healthy node"));
  }
  for (const int endpoint : ReplicasWithHealthyUpstream(is_healthy)) {
    Host* const host = &HostAt(endpoint);
    if (const std::string problem = FindCopyError(*host); !problem.empty()) {
      context_.safety_checker->RecordViolation("convergence",
                                               Concat("the copy of ", host->name, " ", problem));
    } else if (!ServesNewestTokenLocally(host)) {
      context_.safety_checker->RecordViolation(
          "replicas catch up",
          Concat(host->name, " does not answer the newest token from its copy"));
    }
  }
}

std::string Replicas::FindCopyError(const Host& host) const {
  const safety::ReferenceExecutor& reference = context_.reference;
  const replica::LocalCopy& copy = *host.core->copy();
  const uint64_t index = reference.last_index();
  check::KeyRange range;
  if (!host.plan->prefix.empty()) range.RestrictToPrefix(host.plan->prefix);
  const std::vector<std::string> keys = reference.KeysAt(range, index);
  for (const std::string& key : keys) {
    const safety::ReferenceExecutor::Version& version = reference.VersionAt(key, index);
    const kv::Item* const item = copy.data().FindItem(key);
    if (item == nullptr) return Concat("lacks the key ", key);
    if (item->value() != *version.value || copy.MetaOf(*item) != reference.MetaAt(version, index)) {
      return Concat("has another version of the key ", key);
    }
  }
  // A copy cannot tell that it was loaded from a corrupted state, which has one more key.
  const size_t extra_keys = copy.data().size() - keys.size();
  const bool may_have_diverged = context_.plan.HasInjection(InjectionKind::kDivergedState);
  return extra_keys <= (may_have_diverged ? 1 : 0) ? ""
                                                   : Concat("has ", extra_keys, " keys too many");
}

// The clients' polls cannot show a missed change, because they do not know where "now" was. At a
// fresh replica it is within a second of the poll's arrival, by a clock that may be slow.
void Replicas::BeginLongPoll(Host* host) {
  constexpr int64_t kBeginsWithinUs = 1'200'000;
  const std::optional<Duration> age = host->core->statistics(host->clock.Read(now_us())).age;
  if (host->long_poll || now_us() < host->paused_until_us || !age ||
      *age > Duration::Millis(1'000)) {
    return;
  }
  host->long_poll = LongPoll{now_us() + kBeginsWithinUs};
  ScheduleEvent(host->long_poll->begun_by_us, ReplicaEventKind::kPollBegun,
                static_cast<uint32_t>(host->endpoint));
  const protocol::ChangesRequest poll{.max_wait = Duration::Millis(6'000), .bounds = {Duration()}};
  replica::Input input = protocol::ClientRequest{{kLongPollClient}, poll};
  Step(host, {&input, 1}, {});
  ScheduleWake(host, now_us());
}

void Replicas::OnLongPollBegun(Host* host) const {
  if (host->long_poll && host->long_poll->begun_by_us == now_us()) {
    host->long_poll->begun_by_index = context_.reference.last_index();
  }
}

void Replicas::CheckLongPoll(Host* host, const protocol::Reply& reply) const {
  const std::optional<uint64_t> begun_by_index = std::exchange(host->long_poll, {})->begun_by_index;
  const auto* const ok = std::get_if<protocol::ChangesOk>(&reply.body);
  if (ok == nullptr || !begun_by_index || replaced_history_) return;
  const uint64_t unchanged_up_to = UnchangedUpTo(ok->page);
  for (uint64_t index = *begun_by_index + 1;
       index <= std::min(unchanged_up_to, context_.reference.last_index()); ++index) {
    if (context_.reference.at(index).changes.empty()) continue;
    return context_.safety_checker->RecordViolation(
        "changes",
        Concat("a long poll at ", host->name, " has missed the change at index ", index));
  }
}

// The clients' own polls seldom have a write so close behind them that it can overtake them.
void Replicas::MaybePollBeforeWrite(int endpoint, const Call* write) {
  if (write->ordinal % 3 != 0) return;
  protocol::ChangesRequest poll{.max_wait = Duration::Millis(write->ordinal % 2 == 0 ? 0 : 200)};
  if (write->ordinal % 5 != 0) poll.bounds.max_staleness = Duration();
  DeliverRequest(endpoint, {{kPollBeforeWriteClient, std::ssize(polled_writes_)}, poll});
  polled_writes_.push_back(write);
}

void Replicas::CheckPollBeforeWrite(const Host& host, const protocol::Reply& reply) const {
  const Call& write = *polled_writes_[static_cast<size_t>(reply.to.msg_id)];
  const auto* const ok = std::get_if<protocol::ChangesOk>(&reply.body);
  // A write that was sent twice may have taken another way.
  if (ok == nullptr || replaced_history_ || write.arrival_count > 1 || write.effect_index == 0) {
    return;
  }
  if (UnchangedUpTo(ok->page) < write.effect_index ||
      context_.reference.at(write.effect_index).changes.empty()) {
    return;
  }
  context_.safety_checker->RecordViolation(
      "changes", Concat("a poll at ", host.name, " has missed the write at index ",
                        write.effect_index, ", which arrived there after it"));
}

bool Replicas::ServesNewestTokenLocally(Host* host) const {
  const safety::TermHistory& term_history = context_.reference.term_history();
  const std::string& prefix = host->plan->prefix;
  const protocol::RywReadRequest read{.key = prefix.empty() ? "0" : prefix,
                                      .prefer_follower = true};
  replica::Input input = protocol::ClientRequest{
      {"last", 0, /*has_session=*/true}, read, term_history.SessionAt(term_history.last_index())};
  const replica::Output& out = host->core->Step(host->clock.Read(now_us()), {&input, 1});
  return std::ranges::any_of(out.replies, [](const protocol::Reply& reply) {
    return reply.to.client == "last" && ServedFieldOf(reply.body) != nullptr;
  });
}

}  // namespace tidemark::simulation
