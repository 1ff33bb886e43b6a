// Writes requests as the bodies of messages, without `msg_id`, `once` and `session`.
#ifndef TIDEMARK_CLIENT_REQUEST_TEXT_H_
#define TIDEMARK_CLIENT_REQUEST_TEXT_H_

#include <chrono>
#include <cstdint>
#include <string>

#include "client/client.h"
#include "client/core.h"
#include "client/session_state.h"

namespace tidemark::client {

// How long one request of a watcher waits. Only after that, silence shows that its node hangs.
inline constexpr std::chrono::milliseconds kWatchPoll{2'000};
// Without a bound, a watcher would take a node that is cut off for a quiet cluster.
inline constexpr std::chrono::milliseconds kWatchStaleness{5'000};

// The key gets `ttl` only if it has no lifetime.
Txn IncrementOf(Json key, int64_t by, std::optional<std::chrono::milliseconds> ttl);

// Return calls of `session` that only lack their plan. With `wait`, a ChangeMember is answered when
// it is carried out.
Call CallOf(const WriteRequest& request, SessionState* session, bool wait = false);
Call CallOf(const ReadRequest& request, SessionState* session);
Call CallOf(const Fate& request, SessionState* session);
Call CallOf(const Scan& request, SessionState* session);
Call CallOf(const BatchRead& request, SessionState* session);
Call CallOf(const Changes& request, SessionState* session);
// Counts the keys of a scan, or those of its first part.
Call CountingCallOf(const Scan& request, SessionState* session);

// The cluster remembers the reply of a write, with the values that it has deleted, until the same
// client writes again. This call is such a write, and changes no key. If no deleted value is
// remembered, it ends at once.
Call ReleaseCall();
inline constexpr std::chrono::milliseconds kReleaseTimeout{2'000};

// Nodes ignore a session in these.
std::string TextOf(const ListMembers& request);
std::string TextOf(const TransferLeader& request);

// Returns the index that a node must have applied to serve a RywRead, as the node computes it; 0
// for a Read, which needs whatever is committed.
uint64_t NeedOf(const ReadRequest& request, const SessionState& session);

}  // namespace tidemark::client

#endif  // TIDEMARK_CLIENT_REQUEST_TEXT_H_
