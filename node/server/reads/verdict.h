// Decides whether a read's session belongs to this cluster's history (docs/internals/sessions.md).
// The decision is final, so it only depends on committed entries, which are never replaced.
#ifndef TIDEMARK_NODE_SERVER_READS_VERDICT_H_
#define TIDEMARK_NODE_SERVER_READS_VERDICT_H_

#include <optional>

#include "common/base/assert.h"
#include "node/server/reads/demand.h"

namespace tidemark::server {

using Token = std::optional<protocol::Session>;  // nullopt if the client has seen nothing yet

// Judges `token` by the history applied at this node. Returns kHolds too if that does not reach far
// enough to tell.
protocol::Verdict VerdictOn(const StoreView& node, const Token& token);

// Whether there is a token, and its entry is applied here.
bool HasApplied(const StoreView& node, const Token& token);

// The position of a watch is judged as a session is. Returns the one of the two that decides: one
// that this node refuses, or else the later one.
const Token& Deciding(const StoreView& node, const Token& token, const protocol::Watch* watch);

// Judges a read that needs more than `committed`, the commit index of a leader that a quorum has
// confirmed. `cluster` is that of its committed configuration. Never returns kHolds.
protocol::Verdict VerdictBeyond(Index committed, ClusterId cluster, const Token& token);

// Returns the index that must be applied before a read with this last_write_index and `token` is
// served. In a session this is at least 1, because the reply must name the cluster.
inline Index NeedOf(Index last_write_index, const Token& token, bool in_session) {
  TM_ASSERT(!token || in_session);
  const Index seen(token ? token->index : (in_session ? 1 : 0));
  return std::max(last_write_index, seen);
}
// The same for a read replica's copy, which must exist. Returns nullopt if the copy can tell that
// it does not have the request's history: only the cluster refuses a session.
std::optional<Index> NeedIn(const StoreView& store, const protocol::ClientRequest& request,
                            const Read& read);
// Returns the highest index that the request's client has seen, whatever its history.
Index SeenBy(const protocol::ClientRequest& request);

}  // namespace tidemark::server

#endif  // TIDEMARK_NODE_SERVER_READS_VERDICT_H_
