#include "harness/run/client_pool.h"

#include <algorithm>
#include <atomic>
#include <chrono>
#include <random>
#include <utility>
#include <vector>

#include "common/base/concat.h"

namespace tidemark::run {
namespace {

using check::Function;
using json::Json;
using workload::Request;

constexpr int64_t kKeysOfAPool = 10'000;

std::atomic<int64_t> highest_msg_id = 0;

}  // namespace

int64_t FirstKey() {
  // Count from a random start. Two of a run's many clusters would often draw the same number.
  static std::atomic<uint64_t> pools = std::random_device()();
  return static_cast<int64_t>(1 + pools++ % 99'999) * kKeysOfAPool;
}

int64_t LastUsedMsgId() {
  // The time puts the msg_ids above those of an earlier run. They have ten digits, so that none
  // looks like the value of a probe, and they fit into 32 bits.
  constexpr int64_t kBillion = 1'000'000'000;
  const int64_t now_ms =
      std::chrono::system_clock::now().time_since_epoch() / std::chrono::milliseconds(1);
  return std::max<int64_t>(kBillion + now_ms % kBillion, highest_msg_id);
}

void NoteUsedMsgIds(const workload::Result& result) {
  int64_t highest = highest_msg_id;
  for (const Call& call : result.calls)
    highest = std::max(highest, call.request.Find("msg_id")->AsInt64().value_or(0));
  highest_msg_id = highest;
}

ClientPool::ClientPool(Trial* trial, const Options& options, const Dialect& dialect)
    : trial_(*trial),
      options_(options),
      strings_(dialect.strings),
      random_(options.seed + 1),
      timeout_(std::max(Duration::Millis(500), options.latency * 10)),
      writer_(trial->transport().names().front()),
      keys_(FirstKey()) {
  for (size_t i = 0; i < kSize; ++i) Add(trial_.clients().Add());
}

ClientPool::~ClientPool() = default;

size_t ClientPool::Add(Client* client) {
  members_.push_back({client, NewKey()});
  return members_.size() - 1;
}

void ClientPool::AllowFor(Duration write_time) { timeout_ = std::max(timeout_, write_time * 3); }

Json ClientPool::NewKey() {
  return strings_ ? Json::String(Concat("k", ++keys_)) : Json::Number(++keys_);
}

Json ClientPool::NewValue() {
  return strings_ ? Json::String(Concat("v", ++values_)) : Json::Number(++values_);
}

Request ClientPool::ModelWrite() {
  constexpr int64_t kBeyondAllPools = 100'000 * kKeysOfAPool;
  return {Function::kWrite, strings_ ? NewKey() : Json::Number(keys_ + kBeyondAllPools),
          NewValue()};
}

std::string ClientPool::AnyNode() {
  const std::vector<std::string>& names = trial_.transport().names();
  const std::string& name = names[random_.Next() % names.size()];
  return trial_.transport().world().Running(name) ? name : names[random_.Next() % names.size()];
}

const Call& ClientPool::Write(size_t who, const std::string& node, const Json& value,
                              Duration timeout, Then then) {
  Member& member = members_[who];
  return trial_.clients().Ask(member.client, node, {Function::kWrite, member.key, value}, timeout,
                              [this, &member, then = std::move(then)](const Call& call) {
                                member.write_failed = !call.ok;
                                if (call.ok) writer_ = call.node;
                                if (call.ok && then) then(call);
                              });
}

const Call& ClientPool::Cas(size_t who, const std::string& node, const Json& from, const Json& to) {
  const Request request = {Function::kCas, members_[who].key, to, from};
  return trial_.clients().Ask(members_[who].client, node, request, timeout_ * 2);
}

const Call& ClientPool::Read(size_t who, size_t whose, const std::string& node, Duration timeout,
                             bool prefer_follower) {
  const Request request = {.function = ReadOf(trial_.workload()),
                           .key = members_[whose].key,
                           .prefer_follower = prefer_follower};
  return trial_.clients().Ask(members_[who].client, node, request, timeout);
}

const Call& ClientPool::Somewhere(const Attempt& attempt, Duration limit) {
  const std::vector<std::string>& names = trial_.transport().names();
  const Time end = trial_.Now() + limit;
  auto at = static_cast<size_t>(std::find(names.begin(), names.end(), writer_) - names.begin());
  Duration timeout = timeout_;
  size_t not_understood = 0;
  for (;; ++at) {
    const std::string& node = names[at % names.size()];
    const Call& call = attempt(node, timeout);
    if (trial_.Await(call) || trial_.over() || trial_.Now() >= end) return call;
    const bool refused =
        call.ErrorCode() == workload::kNotSupported || call.ErrorCode() == workload::kMalformed;
    not_understood = refused ? not_understood + 1 : 0;
    if (not_understood == 5 * names.size()) return call;
    if (call.reply) {
      trial_.Pass(Duration::Millis(30));
    } else {
      timeout.us += timeout.us / 4;  // no reply: wait longer next time, as the node may be slow
    }
  }
}

const Call& ClientPool::WriteSomewhere(size_t who, Duration limit,
                                       const std::optional<Json>& value) {
  return Somewhere(
      [&](const std::string& node, Duration timeout) -> const Call& {
        return Write(who, node, value ? *value : NewValue(), timeout);
      },
      limit);
}

const Call& ClientPool::ReadSomewhere(size_t who, Duration limit) {
  return Somewhere([&](const std::string& node,
                       Duration timeout) -> const Call& { return Read(who, who, node, timeout); },
                   limit);
}

void ClientPool::SendRandomRequests(Duration span, size_t max, Nemesis* nemesis) {
  const Time end = trial_.Now() + span;
  const size_t before = trial_.clients().calls().size();
  const auto mean_us = static_cast<int64_t>(1e6 / options_.rate);
  Time next = trial_.Now();
  while (trial_.Now() < end && trial_.clients().calls().size() - before < max && !trial_.over()) {
    if (nemesis != nullptr) nemesis->Act();
    if (trial_.Now() >= next) {
      next = std::max(next, trial_.Now() - Duration::Millis(20)) +
             Duration{random_.Between(0, 2 * mean_us)};
      const size_t who = random_.Next() % kSize;
      if (!members_[who].client->open) {
        trial_.workload() == Workload::kRyw ? AskRyw(who) : AskLinKv(who);
      }
    }
    const Time until = std::min({end, next, nemesis != nullptr ? nemesis->Next() : end});
    trial_.Pass(std::max(Duration{100}, until - trial_.Now()));
  }
  trial_.Until([this] { return trial_.clients().Idle(); }, Duration::Millis(100));
  trial_.clients().GiveUp();
}

// Sends the client's next requests in the read-your-writes workload. Calls alternate between a
// write followed at once by a read of its key, and a single read, possibly of another client's key.
void ClientPool::AskRyw(size_t who) {
  Member& member = members_[who];
  if (!std::exchange(member.writes_next, !member.writes_next)) {
    const size_t whose = random_.Between(0, 1) == 0 ? who : random_.Next() % kSize;
    Read(who, whose, AnyNode(), timeout_, random_.Between(0, 3) > 0);
    return;
  }
  const bool to_writer = member.write_failed && random_.Between(0, 2) > 0;
  Write(who, to_writer ? writer_ : AnyNode(), NewValue(), timeout_, [this, who](const Call&) {
    Read(who, who, AnyNode(), timeout_, random_.Between(0, 7) > 0);
  });
}

// Sends a random request for the key that all clients share. A new key is chosen often, because
// many unanswered updates to one key slow the linearizability search.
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
