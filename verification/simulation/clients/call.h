// One operation of a client, from its invocation to the end of the run, and the requests that are
// made for it.
#ifndef TIDEMARK_VERIFICATION_SIMULATION_CLIENTS_CALL_H_
#define TIDEMARK_VERIFICATION_SIMULATION_CLIENTS_CALL_H_

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "harness/check/history.h"
#include "protocol/command.h"
#include "protocol/requests.h"
#include "protocol/session.h"

namespace tidemark::simulation {

// Keys from this number on hold lists; probes write to keys below it.
inline constexpr int64_t kFirstListKey = 1'000'000;

// What a call of Workload::kStore asks for.
struct StoreOptions {
  protocol::Condition condition;
  std::optional<uint64_t> ttl_ms;
  int64_t clock_jumps_at_invoke_us = 0;  // TrueTime's, when it was invoked
  std::string other_key;                 // of a txn
  std::vector<protocol::TxnOp> txn_ops;  // of a txn of level 3
  bool wants_meta = false;
  protocol::ReadBounds bounds;
  std::optional<protocol::Staleness> reported_staleness;  // what the answer has said of itself
  protocol::Scan scan;
  protocol::BatchRead batch;
  protocol::Watch watch;
  Duration max_wait;                  // for a change
  bool since_may_be_refused = false;  // it is made up, or of a history that was replaced
};

struct Call {
  check::Function function = check::Function::kRead;
  // Asks for its fate; is not in the history.
  std::optional<protocol::TaggedWriteName> guessed_name;
  bool is_registration = false;  // asks for a client id; is not in the history
  // An operator's request about the members. It is not in the history.
  std::optional<protocol::RequestBody> operator_request;
  uint32_t ordinal = 0;  // identifies the call; also the value that it writes
  int session = 0;
  uint64_t min_index = 0;  // the index that the request carries
  // What the session has seen, if it carries tokens; nullopt if nothing yet.
  bool uses_token = false;
  std::optional<protocol::Session> token;
  // The index or the token is made up, so the answer does not become part of the session.
  bool is_forged = false;
  bool has_lost_token = false;         // the token is of a history that was replaced
  uint64_t acked_index_at_invoke = 0;  // the highest index known to any client when it was invoked
  std::string key;
  std::string cas_expected;
  size_t padding_bytes = 0;  // how many bytes the written value has in addition to its number
  int64_t invoked_us = 0;
  size_t history_position = 0;
  std::unique_ptr<StoreOptions> store_options;  // null if it has none

  std::optional<protocol::WriteId> write_id;
  // The name of a write, as soon as its client knows it.
  std::optional<protocol::TaggedWriteName> write_name;
  int attempt_count = 0;
  int64_t last_attempt_us = 0;
  int attempts_in_doubt = 0;  // attempts of which no answer said that nothing was done
  bool is_retry_due = false;  // the next attempt need not wait
  bool was_fate_queried = false;
  bool is_cancelled = false;  // a fate reply says that it was cancelled

  // Of its requests that have reached a node or replica: how many, and where and when the last one.
  int arrival_count = 0;
  int last_endpoint = 0;
  size_t last_arrival_position = 0;  // among the arrivals of all calls

  bool is_finished = false;              // the client has its answer or has stopped waiting
  bool finished_in_old_history = false;  // it had finished when its history was replaced by another
  bool has_failed = false;    // the client was told that it did not happen and never will
  uint64_t effect_index = 0;  // the index at which it takes effect
  // Why the log has refused it, if it has.
  protocol::WriteFate::Refusal refusal = protocol::WriteFate::Refusal::kNone;
};

inline const StoreOptions& StoreOptionsOf(const Call& call) {
  static const StoreOptions* const kNone = new StoreOptions();
  return call.store_options != nullptr ? *call.store_options : *kNone;
}

inline bool IsListing(const Call& call) {
  return call.function == check::Function::kScan || call.function == check::Function::kChanges ||
         call.function == check::Function::kBatchRead;
}

// Returns whether the call waits for an index that may never come. A follower that neither asks for
// entries nor may redirect cannot learn that, and answers only when the request times out.
inline bool MayWaitUntilTimeout(const Call& call, bool request_catch_up) {
  const StoreOptions& options = StoreOptionsOf(call);
  return (call.is_forged || options.since_may_be_refused) && !request_catch_up &&
         options.bounds.if_behind == protocol::IfBehind::kWait;
}

// The client of the scans of greedy readers, which are no calls.
inline constexpr std::string_view kGreedyReader = "greedy";

inline bool IsGreedyReader(const protocol::ClientRef& client) {
  return client.client == kGreedyReader;
}

// The simulated memory guard sends its LimitKeptReads requests under this client name. Unlike the
// requests of ordinary clients, they are not tracked by a Call object.
inline constexpr std::string_view kMemoryGuard = "memory guard";

inline bool IsMemoryGuard(const protocol::ClientRef& client) {
  return client.client == kMemoryGuard;
}

// One request of a call. The call may be repeated at another node, or its fate may be asked for.
struct Attempt {
  Call* call = nullptr;
  uint32_t ordinal = 0;  // its own number, which is the request's msg_id
  int node = 0;
  bool is_fate_query = false;
  int64_t sent_us = 0;
  uint32_t boot_id = 0;      // the node's, when the request arrived there; 0 if it has not arrived
  bool is_answered = false;  // the node has answered, whether or not the answer reaches the client
  std::optional<int> replica;  // that gets the request in place of `node`
};

}  // namespace tidemark::simulation

#endif  // TIDEMARK_VERIFICATION_SIMULATION_CLIENTS_CALL_H_
