#include "harness/run/client_pool.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "common/base/concat.h"

namespace tidemark::run {
namespace {

using check::Function;
using json::Json;

// Does not follow from the seed: a node may keep its data where the next run finds it.
int64_t FirstKey() {
  Random random(static_cast<uint64_t>(std::chrono::system_clock::now().time_since_epoch().count()));
  return random.Between(1000, 9999) * 1000;
}

}  // namespace

ClientPool::ClientPool(Trial* trial, const Dialect& dialect)
    : trial_(*trial),
      strings_(dialect.strings),
      random_(trial->options().seed + 1),
      timeout_(std::max(Duration::Millis(500), trial->options().latency * 10)),
      writer_(trial->bed().names().front()),
      keys_(FirstKey()) {
  for (size_t i = 0; i < kSize; ++i) members_.push_back({trial_.clients().Add(), NewKey()});
}

ClientPool::~ClientPool() = default;

void ClientPool::AllowFor(Duration write_time) { timeout_ = std::max(timeout_, write_time * 3); }

Json ClientPool::NewKey() {
  return strings_ ? Json::String(Concat("k", ++keys_)) : Json::Number(++keys_);
}

Json ClientPool::NewValue() {
  return strings_ ? Json::String(Concat("v", ++values_)) : Json::Number(++values_);
}

std::string ClientPool::AnyNode() {
  const std::vector<std::string>& names = trial_.bed().names();
  const std::string& name = names[random_.Next() % names.size()];
  return trial_.bed().Running(name) ? name : names[random_.Next() % names.size()];
}

const Call& ClientPool::Write(size_t who, const std::string& node, Duration timeout, Then then) {
  Member& member = members_[who];
  return trial_.clients().Ask(member.client, node, {Function::kWrite, member.key, NewValue()},
                              timeout, [this, &member, then = std::move(then)](const Call& call) {
                                member.write_failed = !call.ok;
                                if (call.ok) writer_ = call.node;
                                if (call.ok && then) then(call);
                              });
}

const Call& ClientPool::Cas(size_t who, const std::string& node) {
  const Request request = {Function::kCas, members_[who].key, NewValue(), NewValue()};
  return trial_.clients().Ask(members_[who].client, node, request, timeout_ * 2);
}

const Call& ClientPool::Read(size_t who, size_t whose, const std::string& node, Duration timeout,
                             bool prefer_follower) {
  const Request request = {
      .function = trial_.workload() == Workload::kRyw ? Function::kRywRead : Function::kRead,
      .key = members_[whose].key,
      .prefer_follower = prefer_follower};
  return trial_.clients().Ask(members_[who].client, node, request, timeout);
}

bool ClientPool::Await(const Call& call) {
  constexpr Duration kUntilItsDeadline = Duration::Millis(1'000'000'000);
  trial_.Until([&call] { return call.ended != Time::Never(); }, kUntilItsDeadline);
  return call.ok;
}

const Call& ClientPool::Somewhere(const Attempt& attempt, Duration limit,
                                  const std::string& avoid) {
  const std::vector<std::string>& names = trial_.bed().names();
  const Time end = trial_.bed().Now() + limit;
  auto at = static_cast<size_t>(std::find(names.begin(), names.end(), writer_) - names.begin());
  Duration timeout = timeout_;
  size_t not_understood = 0;
  for (;; ++at) {
    const std::string& node = names[at % names.size()];
    if (node == avoid) continue;
    const Call& call = attempt(node, timeout);
    if (Await(call) || trial_.over() || trial_.bed().Now() >= end) return call;
    const bool refused = call.ErrorCode() == kNotSupported || call.ErrorCode() == kMalformed;
    not_understood = refused ? not_understood + 1 : 0;
    if (not_understood == 5 * names.size()) return call;
    if (call.reply) {
      trial_.Pass(Duration::Millis(30));
    } else {
      timeout.us += timeout.us / 4;  // the node may be slow
    }
  }
}

const Call& ClientPool::WriteSomewhere(size_t who, Duration limit, const std::string& avoid) {
  return Somewhere([&](const std::string& node,
                       Duration timeout) -> const Call& { return Write(who, node, timeout); },
                   limit, avoid);
}

const Call& ClientPool::ReadSomewhere(size_t who, Duration limit) {
  return Somewhere([&](const std::string& node,
                       Duration timeout) -> const Call& { return Read(who, who, node, timeout); },
                   limit, "");
}

void ClientPool::SendRandomRequests(Duration span, size_t max, Nemesis* nemesis) {
  const Testbed& bed = trial_.bed();
  const Time end = bed.Now() + span;
  const size_t before = trial_.clients().calls().size();
  const auto mean_us = static_cast<int64_t>(1e6 / trial_.options().rate);
  Time next = bed.Now();
  while (bed.Now() < end && trial_.clients().calls().size() - before < max && !trial_.over()) {
    if (nemesis != nullptr) nemesis->Act();
    if (bed.Now() >= next) {
      next = std::max(next, bed.Now() - Duration::Millis(20)) +
             Duration{random_.Between(0, 2 * mean_us)};
      const size_t who = random_.Next() % kSize;
      if (!members_[who].client->open) {
        trial_.workload() == Workload::kRyw ? AskRyw(who) : AskLinKv(who);
      }
    }
    const Time until = std::min({end, next, nemesis != nullptr ? nemesis->Next() : end});
    trial_.Pass(std::max(Duration{100}, until - bed.Now()));
  }
  trial_.Until([this] { return trial_.clients().Idle(); }, Duration::Millis(100));
  trial_.clients().GiveUp();
}

// A write is followed at once by a read. The client's next read may be of another's key.
void ClientPool::AskRyw(size_t who) {
  Member& member = members_[who];
  if (!std::exchange(member.writes_next, !member.writes_next)) {
    const size_t whose = random_.Between(0, 1) == 0 ? who : random_.Next() % kSize;
    Read(who, whose, AnyNode(), timeout_, random_.Between(0, 3) > 0);
    return;
  }
  const bool to_writer = member.write_failed && random_.Between(0, 2) > 0;
  Write(who, to_writer ? writer_ : AnyNode(), timeout_, [this, who](const Call&) {
    Read(who, who, AnyNode(), timeout_, random_.Between(0, 7) > 0);
  });
}

// The search for an order takes long if many updates of a key have no answer, so keys change soon.
void ClientPool::AskLinKv(size_t who) {
  constexpr int kUses = 30;
  if (--hot_.uses_left < 0) hot_ = {NewKey(), NewValue(), kUses};
  constexpr Function kFunctions[] = {Function::kRead, Function::kRead, Function::kWrite,
                                     Function::kCas};
  const Request request = {kFunctions[random_.Between(0, 3)], hot_.key, NewValue(), hot_.value};
  trial_.clients().Ask(members_[who].client, AnyNode(), request, timeout_,
                       [this, request](const Call& call) {
                         if (call.ok && call.function != Function::kRead)
                           hot_.value = request.value;
                       });
}

}  // namespace tidemark::run
