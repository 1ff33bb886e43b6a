// Serializes requests as message bodies, without `msg_id`, `once` and `session`.
#ifndef TIDEMARK_CLIENT_REQUEST_TEXT_H_
#define TIDEMARK_CLIENT_REQUEST_TEXT_H_

#include <chrono>
#include <cstdint>
#include <string>

#include "client/client.h"
#include "client/core.h"
#include "client/session_state.h"

namespace tidemark::client {

// The duration of one long poll of a watcher. A hung node can be detected only after this time.
inline constexpr std::chrono::milliseconds kWatchPollDuration{2'000};
// A watcher's default max_staleness. Without a bound, a partitioned node would look like a cluster
// with no changes.
inline constexpr std::chrono::milliseconds kDefaultWatchStaleness{5'000};

// Returns a transaction that adds `by` to the key, and sets `ttl` only if the key has no TTL yet.
Txn MakeIncrementTxn(Json key, int64_t by, std::optional<std::chrono::milliseconds> ttl);

// Each MakeCall converts a request to a Call in `session`; the caller must fill in the call's plan.
// With `wait`, the reply to a ChangeMember comes only when the change is complete.
Call MakeCall(const WriteRequest& request, SessionState* session, bool wait = false);
Call MakeCall(const ReadRequest& request, SessionState* session);
Call MakeCall(const Fate& request, SessionState* session);
Call MakeCall(const Scan& request, SessionState* session);
Call MakeCall(const BatchRead& request, SessionState* session);
Call MakeCall(const Changes& request, SessionState* session);
// Returns a call that counts the keys of a scan. A reply may cover only the first part of the
// range.
Call MakeCountCall(const Scan& request, SessionState* session);

// If `call` is a read that may be of any age, and its session has not caught up, makes the read see
// all acknowledged writes. Set the call's `stale_if_error` first.
void RequireEarlierWrites(Call* call);

// Returns an empty write that lets the cluster free memory: the cluster keeps a write's reply,
// including deleted values, until the same client writes again. If no deleted value is kept, the
// call ends at once.
Call MakeValueReleaseCall();
inline constexpr std::chrono::milliseconds kValueReleaseTimeout{2'000};

// SerializeRequest serializes a request that needs no session.
std::string SerializeRequest(const ListMembers& request);
std::string SerializeRequest(const TransferLeader& request);

// Returns the log index that a node must have applied to serve a RywRead. Returns 0 for a
// linearizable Read.
uint64_t MinIndexOf(const ReadRequest& request, const SessionState& session);

}  // namespace tidemark::client

#endif  // TIDEMARK_CLIENT_REQUEST_TEXT_H_
