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
inline constexpr int64_t kListKeys = 1'000'000;

// What a call of Workload::kStore asks for.
struct Extras {
  protocol::Condition condition;
  std::optional<uint64_t> ttl_ms;
  int64_t jumped_us = 0;             // TrueTime's, when it was invoked
  std::string other_key;             // of a txn
  std::vector<protocol::TxnOp> ops;  // of a txn of level 3
  bool meta = false;
  protocol::ReadBounds bounds;
  std::optional<protocol::Staleness> stale;  // what the answer has said of itself
  protocol::Scan scan;
  protocol::BatchRead batch;
  protocol::Watch watch;
  Duration waits;                     // for a change
  bool since_may_be_refused = false;  // it is made up, or of a history that was replaced
};

struct Call {
  check::Function function = check::Function::kRead;
  std::optional<protocol::TaggedWriteName> guess;  // asks for its fate; is not in the history
  bool opens = false;                              // asks for a client id; is not in the history
  // An operator's request about the members. It is not in the history.
  std::optional<protocol::RequestBody> order;
  uint32_t ordinal = 0;  // identifies the call; also the value that it writes
  int session = 0;
  uint64_t need = 0;  // the index that the request carries
  // What the session has seen, if it carries tokens; nullopt if nothing yet.
  bool in_session = false;
  std::optional<protocol::Session> token;
  // The index or the token is made up, so the answer does not become part of the session.
  bool forged = false;
  bool of_lost_history = false;  // the token is of a history that was replaced
  uint64_t floor = 0;            // the highest index known to any client when it was invoked
  std::string key;
  std::string from;  // cas
  size_t large = 0;  // how many bytes the written value has in addition to its number
  int64_t invoked_us = 0;
  size_t in_history = 0;
  std::unique_ptr<Extras> extras;  // null if it has none

  std::optional<protocol::WriteId> once;
  // The name of a write, as soon as its client knows it.
  std::optional<protocol::TaggedWriteName> name;
  int attempts = 0;
  int64_t asked_us = 0;     // the last attempt
  int maybe_handed_in = 0;  // attempts of which no answer said that nothing was done
  bool due = false;         // the next attempt need not wait
  bool fate_asked = false;  // a request for its fate was sent
  bool cancelled = false;   // a fate reply says that it was cancelled

  // Of its requests that have reached a node or replica: how many, and where and when the last one.
  int arrivals = 0;
  int arrived_at = 0;
  size_t arrival = 0;  // its place among the arrivals of all calls

  bool finished = false;     // the client has its answer or has stopped waiting
  bool former = false;       // it had finished when its history was replaced by another
  bool failed = false;       // the client was told that it did not happen and never will
  uint64_t executed_at = 0;  // the index at which it takes effect
  // Why the log has refused it, if it has.
  protocol::Fated::Refusal refusal = protocol::Fated::Refusal::kNone;
};

inline const Extras& ExtrasOf(const Call& call) {
  static const Extras* const kNone = new Extras();
  return call.extras != nullptr ? *call.extras : *kNone;
}

inline bool Lists(const Call& call) {
  return call.function == check::Function::kScan || call.function == check::Function::kChanges ||
         call.function == check::Function::kBatchRead;
}

// Returns whether the call waits for an index that may never come. A follower that neither asks for
// entries nor may redirect cannot learn that, and answers only when the request times out.
inline bool MayWaitInVain(const Call& call, bool request_catch_up) {
  const Extras& extras = ExtrasOf(call);
  return (call.forged || extras.since_may_be_refused) && !request_catch_up &&
         extras.bounds.if_behind == protocol::IfBehind::kWait;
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
  bool asks_fate = false;
  int64_t asked_us = 0;
  uint32_t boot_id = 0;   // the node's, when the request arrived there; 0 if it has not arrived
  bool answered = false;  // the node has answered, whether or not the answer reaches the client
  std::optional<int> replica;  // that gets the request in place of `node`
};

}  // namespace tidemark::simulation

#endif  // TIDEMARK_VERIFICATION_SIMULATION_CLIENTS_CALL_H_
