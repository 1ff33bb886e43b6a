// The errors with which requests are refused, each worded in one place. None of them carries a
// session.
#ifndef TIDEMARK_NODE_SERVER_REFUSALS_H_
#define TIDEMARK_NODE_SERVER_REFUSALS_H_

#include <cstddef>
#include <optional>

#include "common/base/time.h"
#include "node/raft/types.h"
#include "node/server/node_view.h"
#include "node/server/peer_messages.h"
#include "node/server/reads/verdict.h"
#include "protocol/command.h"
#include "protocol/requests.h"
#include "protocol/session.h"

namespace tidemark::server {

// No leader was found, and nothing was proposed. `need` is zero if the request is no ryw_read.
Error NoLeader(const NodeView& node, raft::Index need);
// `write` was proposed, but its outcome was not known in time.
Error WriteTimedOut(const NodeView& node, const kv::Command& write);
// The entry that executed `write` may be one that this node has skipped, and its outcome is
// forgotten.
Error OutcomeMissed(const NodeView& node, const kv::Command& write);
Error TooManyOpen(const NodeView& node);
// `most` requests with the id of this one are open.
Error TooManyWithOneId(const NodeView& node, size_t most);
// The leader cannot append the write.
Error NotAppended(const NodeView& node, Obstacle obstacle);
// The leader has refused `change`, of the members, because too few voters would answer after it.
// Another copy of the request may still be accepted.
Error QuorumDoubted(const NodeView& node, const kv::Command& change);
// This node's state differs from the others', or may differ, or its disk was rolled back.
Error Untrusted(const NodeView& node);
// The same for `write`, which was proposed, so that its outcome is open.
Error UntrustedAbout(const NodeView& node, const kv::Command& write);
// The same for a transfer of the leadership that a leader was asked for.
Error UntrustedAboutTransfer(const NodeView& node);
// `error` says that nothing was done. If the write has an id of its client, returns an error that
// says so only of this attempt, because an earlier one may have been proposed.
Error OfThisTry(Error error, bool has_clients_id);
// Too many reads wait already. This one would wait for `need` or for the leader, for about
// `expected`.
Error TooManyWaiting(const NodeView& node, raft::Index need, std::optional<Duration> expected);

// The same for a request for changes.
Error TooManyWatchers(const NodeView& node);
// The read asks for something that the cluster does not know yet (docs/consensus.md, levels).
Error LevelTooLow(const NodeView& node);
// The node cannot show that it has all writes that were acknowledged `bound` ago.
Error Stale(const NodeView& node, Duration bound);
// The node has not applied `need`, and the read may neither wait any longer nor be redirected.
Error Behind(const NodeView& node, raft::Index need);
// The node that has `served` a request for changes only knows those after `horizon`.
Error Compacted(const Served& served, raft::Index horizon);

// The read's session or last_write_index does not belong to this cluster's history, of which
// `committed` is known to be committed. `leader` may be empty. REQUIRES: `verdict` is not kHolds.
Error RefusedRead(kv::Verdict verdict, const Token& token, raft::Index need,
                  const raft::NodeId& leader, raft::Index committed);
// The same for a write. The state machine judged the session that came with the first attempt, not
// that of a retry.
Error RefusedWrite(kv::Verdict verdict);

// Something exceeds one of the cluster's limits. `code` is kMalformed if the request was refused
// before it was proposed, and kPreconditionFailed if the state machine refused it.
Error TooLarge(ErrorCode code, const kv::TooLarge& beyond);
// The leadership cannot go to `to`.
Error CannotTakeOver(const NodeView& node, const raft::NodeId& to);
// It was not handed over to `to` (empty: to anybody) in time. If a leader was asked, it may still
// happen.
Error NotHandedOver(const NodeView& node, const raft::NodeId& to, bool was_asked);
// The state machine has refused `change`.
Error RefusedChange(const kv::ChangeMember& change, kv::MemberRefused::Why why);

// The client's id cannot be used: its outcome is forgotten, another command used it, or the write
// was cancelled.
Error Forgotten(const kv::ToldName& write);
// The transaction was executed at `index`, but what it has read is no longer known.
Error ReadsForgotten(const kv::ToldName& txn, raft::Index index);
Error SeqReused(const kv::WriteId& id);
Error Cancelled(const kv::WriteName& write);

}  // namespace tidemark::server

#endif  // TIDEMARK_NODE_SERVER_REFUSALS_H_
