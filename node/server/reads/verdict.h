// Decides whether a read's session belongs to this cluster's history (docs/internals/sessions.md).
// The decision is final, so it only depends on committed entries, which are never replaced.
#ifndef TIDEMARK_NODE_SERVER_READS_VERDICT_H_
#define TIDEMARK_NODE_SERVER_READS_VERDICT_H_

#include <optional>

#include "common/base/assert.h"
#include "node/server/reads/read_requirements.h"

namespace tidemark::server {

using Token = std::optional<protocol::Session>;  // nullopt if the client has seen nothing yet

// Validates `token` against the history that this node has applied. Also returns kValid if the node
// has not reached the token's index, and so cannot tell yet.
protocol::Verdict ValidateToken(const StoreView& store, const Token& token);

// Whether there is a token, and its entry is applied here.
bool IsTokenApplied(const StoreView& store, const Token& token);

// Returns which of a read's two tokens to validate: the session's `token`, or the watch's `since`.
// If this node refuses one of the two, returns that one; otherwise returns the one with the higher
// index.
const Token& TokenToValidate(const StoreView& store, const Token& token,
                             const protocol::Watch* watch);

// Returns the reason for refusing a read that needs an index beyond `commit_index`. `commit_index`
// is the commit index of a leader whose leadership a quorum has confirmed, and `cluster` is the
// cluster id in that leader's committed configuration. Never returns kValid.
protocol::Verdict VerdictForUncommitted(Index commit_index, ClusterId cluster, const Token& token);

// Returns the index that must be applied before a read with this last_write_index and `token` is
// served. In a session this is at least 1, because the reply must name the cluster.
inline Index MinIndexOf(Index last_write_index, const Token& token, bool in_session) {
  TM_ASSERT(!token || in_session);
  const Index token_index(token ? token->index : (in_session ? 1 : 0));
  return std::max(last_write_index, token_index);
}
// Like MinIndexOf, for a read replica. Requires that the replica has loaded a copy of the data
// (`store`). Returns nullopt if the request's session does not belong to that copy's history. The
// replica must then forward the request, because only the cluster may refuse a session.
std::optional<Index> MinIndexAtReplica(const StoreView& store,
                                       const protocol::ClientRequest& request, const Read& read);
// Returns the highest index that the request's client has seen, in any cluster's history.
Index HighestSeenIndex(const protocol::ClientRequest& request);

}  // namespace tidemark::server

#endif  // TIDEMARK_NODE_SERVER_READS_VERDICT_H_
