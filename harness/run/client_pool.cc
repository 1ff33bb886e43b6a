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

constexpr int64_t kKeysPerPool = 10'000;

std::atomic<int64_t> highest_msg_id = 0;

}  // namespace

int64_t NextKeyBase() {
  // Count from a random start. Two of a run's many clusters would often draw the same number.
  static std::atomic<uint64_t> pool_counter = std::random_device()();
  return static_cast<int64_t>(1 + pool_counter++ % 99'999) * kKeysPerPool;
}

int64_t LastUsedMsgId() {
  // The time puts the msg_ids above those of an earlier run. They have ten digits, so that none
  // looks like the value of a probe, and they fit into 32 bits.
  constexpr int64_t kBillion = 1'000'000'000;
  const int64_t now_ms =
      std::chrono::system_clock::now().time_since_epoch() / std::chrono::milliseconds(1);
  return std::max<int64_t>(kBillion + now_ms % kBillion, highest_msg_id);
}

void RecordUsedMsgIds(const workload::TrialResult& result) {
  int64_t highest = highest_msg_id;
  for (const Call& call : result.calls) {
    highest = std::max(highest, call.request.Find("msg_id")->AsInt64().value_or(0));
  }
  highest_msg_id = highest;
}

ClientPool::ClientPool(Trial* trial, const RunOptions& options, const NodeFeatures& features)
    : trial_(*trial),
      options_(options),
      uses_strings_(features.uses_strings),
      random_(options.seed + 1),
      timeout_(std::max(Duration::Millis(500), options.latency * 10)),
      last_writer_node_(trial->transport().node_names().front()),
      last_key_number_(NextKeyBase()) {
  for (size_t i = 0; i < kRandomClientCount; ++i) AddClient(trial_.clients().AddClient());
}

ClientPool::~ClientPool() = default;

size_t ClientPool::AddClient(Client* client) {
  pooled_clients_.push_back({client, NewKey()});
  return pooled_clients_.size() - 1;
}

void ClientPool::ExtendTimeoutFor(Duration write_time) {
  timeout_ = std::max(timeout_, write_time * 3);
}

Json ClientPool::NewKey() {
  return uses_strings_ ? Json::String(Concat("k", ++last_key_number_))
                       : Json::Number(++last_key_number_);
}

Json ClientPool::NewValue() {
  return uses_strings_ ? Json::String(Concat("v", ++last_value_number_))
                       : Json::Number(++last_value_number_);
}

Request ClientPool::MakeWriteTemplate() {
  constexpr int64_t kBeyondAllPools = 100'000 * kKeysPerPool;
  return {Function::kWrite,
          uses_strings_ ? NewKey() : Json::Number(last_key_number_ + kBeyondAllPools), NewValue()};
}

std::string ClientPool::RandomNode() {
  const std::vector<std::string>& node_names = trial_.transport().node_names();
  const std::string& name = node_names[random_.Next() % node_names.size()];
  return trial_.transport().world().IsRunning(name)
             ? name
             : node_names[random_.Next() % node_names.size()];
}

const Call& ClientPool::SendWrite(size_t client_index, const std::string& node, const Json& value,
                                  Duration timeout, CallCallback on_done) {
  PooledClient& pooled_client = pooled_clients_[client_index];
  return trial_.clients().SendRequest(
      pooled_client.client, node, {Function::kWrite, pooled_client.key, value}, timeout,
      [this, &pooled_client, on_done = std::move(on_done)](const Call& call) {
        pooled_client.last_write_failed = !call.succeeded;
        if (call.succeeded) last_writer_node_ = call.node;
        if (call.succeeded && on_done) on_done(call);
      });
}

const Call& ClientPool::SendCas(size_t client_index, const std::string& node, const Json& from,
                                const Json& to) {
  const Request request = {Function::kCas, pooled_clients_[client_index].key, to, from};
  return trial_.clients().SendRequest(pooled_clients_[client_index].client, node, request,
                                      timeout_ * 2);
}

const Call& ClientPool::SendRead(size_t client_index, size_t key_owner, const std::string& node,
                                 Duration timeout, bool prefer_follower) {
  const Request request = {.function = ReadFunctionOf(trial_.workload()),
                           .key = pooled_clients_[key_owner].key,
                           .prefer_follower = prefer_follower};
  return trial_.clients().SendRequest(pooled_clients_[client_index].client, node, request, timeout);
}

const Call& ClientPool::TryNodesInTurn(const AttemptFn& attempt, Duration time_limit) {
  const std::vector<std::string>& node_names = trial_.transport().node_names();
  const Time deadline = trial_.Now() + time_limit;
  auto node_index =
      static_cast<size_t>(std::ranges::find(node_names, last_writer_node_) - node_names.begin());
  Duration timeout = timeout_;
  size_t unsupported_streak = 0;
  for (;; ++node_index) {
    const std::string& node = node_names[node_index % node_names.size()];
    const Call& call = attempt(node, timeout);
    if (trial_.AwaitCall(call) || trial_.is_over() || trial_.Now() >= deadline) return call;
    const bool is_unsupported = call.ErrorCode() == workload::kErrorNotSupported ||
                                call.ErrorCode() == workload::kErrorMalformed;
    unsupported_streak = is_unsupported ? unsupported_streak + 1 : 0;
    if (unsupported_streak == 5 * node_names.size()) return call;
    if (call.reply) {
      trial_.AdvanceTime(Duration::Millis(30));
    } else {
      timeout.us += timeout.us / 4;  // no reply: wait longer next time, as the node may be slow
    }
  }
}

const Call& ClientPool::WriteAtAnyNode(size_t client_index, Duration time_limit,
                                       const std::optional<Json>& value) {
  return TryNodesInTurn(
      [&](const std::string& node, Duration timeout) -> const Call& {
        return SendWrite(client_index, node, value ? *value : NewValue(), timeout);
      },
      time_limit);
}

const Call& ClientPool::ReadAtAnyNode(size_t client_index, Duration time_limit) {
  return TryNodesInTurn(
      [&](const std::string& node, Duration timeout) -> const Call& {
        return SendRead(client_index, client_index, node, timeout);
      },
      time_limit);
}

void ClientPool::SendRandomRequests(Duration duration, size_t max_requests, Nemesis* nemesis) {
  const Time deadline = trial_.Now() + duration;
  const size_t calls_before = trial_.clients().calls().size();
  const auto mean_interval_us = static_cast<int64_t>(1e6 / options_.requests_per_second);
  Time next_request_at = trial_.Now();
  while (trial_.Now() < deadline && trial_.clients().calls().size() - calls_before < max_requests &&
         !trial_.is_over()) {
    if (nemesis != nullptr) nemesis->ApplyDueFaults();
    if (trial_.Now() >= next_request_at) {
      next_request_at = std::max(next_request_at, trial_.Now() - Duration::Millis(20)) +
                        Duration{random_.Between(0, 2 * mean_interval_us)};
      const size_t client_index = random_.Next() % kRandomClientCount;
      if (!pooled_clients_[client_index].client->pending_call) {
        trial_.workload() == Workload::kRyw ? SendRywRequests(client_index)
                                            : SendLinKvRequest(client_index);
      }
    }
    const Time until = std::min(
        {deadline, next_request_at, nemesis != nullptr ? nemesis->NextDueTime() : deadline});
    trial_.AdvanceTime(std::max(Duration{100}, until - trial_.Now()));
  }
  trial_.RunUntil([this] { return trial_.clients().IsIdle(); }, Duration::Millis(100));
  trial_.clients().AbandonPending();
}

// Sends the client's next requests in the read-your-writes workload. Calls alternate between a
// write followed at once by a read of its key, and a single read, possibly of another client's key.
void ClientPool::SendRywRequests(size_t client_index) {
  PooledClient& pooled_client = pooled_clients_[client_index];
  if (!std::exchange(pooled_client.is_write_next, !pooled_client.is_write_next)) {
    const size_t key_owner =
        random_.Between(0, 1) == 0 ? client_index : random_.Next() % kRandomClientCount;
    SendRead(client_index, key_owner, RandomNode(), timeout_, random_.Between(0, 3) > 0);
    return;
  }
  const bool uses_last_writer = pooled_client.last_write_failed && random_.Between(0, 2) > 0;
  SendWrite(client_index, uses_last_writer ? last_writer_node_ : RandomNode(), NewValue(), timeout_,
            [this, client_index](const Call&) {
              SendRead(client_index, client_index, RandomNode(), timeout_,
                       random_.Between(0, 7) > 0);
            });
}

// Sends a random request for the key that all clients share. A new key is chosen often, because
// many unanswered updates to one key slow the linearizability search.
void ClientPool::SendLinKvRequest(size_t client_index) {
  constexpr int kUsesPerKey = 30;
  if (--shared_key_.uses_left < 0) shared_key_ = {NewKey(), NewValue(), kUsesPerKey};
  constexpr Function kFunctions[] = {Function::kRead, Function::kRead, Function::kWrite,
                                     Function::kCas};
  const Request request = {kFunctions[random_.Between(0, 3)], shared_key_.key, NewValue(),
                           shared_key_.value};
  trial_.clients().SendRequest(pooled_clients_[client_index].client, RandomNode(), request,
                               timeout_, [this, request](const Call& call) {
                                 if (call.succeeded && call.function != Function::kRead) {
                                   shared_key_.value = request.value;
                                 }
                               });
}

}  // namespace tidemark::run
