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

// What a request was waiting for when its time ran out.
enum class Awaited {
  kLeader,        // the leader's answer, or at the leader a majority's confirmation
  kEntries,       // entries that this node has not applied
  kLink,          // its turn on the link to the leader
  kRegistration,  // this node's registration as a writer (writes/own_writer.h)
  kLog,           // a place in this leader's log
};
// Nothing was proposed. If this node knows no leader, the error says that instead of `awaited`.
// `need` is zero if the request is no ryw_read.
protocol::Error Expired(const NodeView& node, Awaited awaited, Index need = {});
// `write` was proposed, but its outcome was not known in time.
protocol::Error WriteTimedOut(const NodeView& node, const protocol::Command& write);
// The entry that executed `write` may be one that this node has skipped, and its outcome is
// forgotten.
protocol::Error OutcomeMissed(const NodeView& node, const protocol::Command& write);
protocol::Error TooManyOpen(const NodeView& node);
// `max` requests with the id of this one are open.
protocol::Error TooManyWithOneId(const NodeView& node, size_t max);
// The leader cannot append the write.
protocol::Error NotAppended(const NodeView& node, Obstacle obstacle);
// The leader has refused `change`, of the members, because too few voters would answer after it.
// Another copy of the request may still be accepted.
protocol::Error QuorumDoubted(const NodeView& node, const protocol::Command& change);
// This node's state differs from the others', or may differ, or its disk was rolled back, or the
// node is fenced.
protocol::Error Untrusted(const NodeView& node);
// The same for `write`, which was proposed, so that its outcome is open.
protocol::Error UntrustedAbout(const NodeView& node, const protocol::Command& write);
// The same for a transfer of the leadership that a leader was asked for.
protocol::Error UntrustedAboutTransfer(const NodeView& node);
// `error` says that nothing was done. If the write has an id of its client, returns an error that
// says so only of this attempt, because an earlier one may have been proposed.
protocol::Error OfThisTry(protocol::Error error, bool has_clients_id);
// Too many reads wait already. This one would wait for `need` or for the leader, for about
// `expected`.
protocol::Error TooManyWaiting(const NodeView& node, Index need, std::optional<Duration> expected);

// The same for a request for changes.
protocol::Error TooManyWatchers(const NodeView& node);
// The read asks for something that the cluster does not know yet (docs/internals/consensus.md,
// levels).
protocol::Error LevelTooLow(const NodeView& node, raft::Level level = kQueryLevel);
// The node cannot show that it has all writes that were acknowledged `bound` ago.
protocol::Error Stale(const NodeView& node, Duration bound);
// The node has not applied `need`, and the read may neither wait any longer nor be redirected.
protocol::Error Behind(const NodeView& node, Index need);
// The node that has `served` a request for changes only knows those after `horizon`.
protocol::Error Compacted(const protocol::Served& served, Index horizon);
// For a poll without `since` that might otherwise miss a write (watches/poll.h).
protocol::Error NoPosition(const NodeId& node);

// The read's session or last_write_index does not belong to this cluster's history, of which
// `committed` is known to be committed. `leader` may be empty. REQUIRES: `verdict` is not kHolds.
protocol::Error RefusedRead(protocol::Verdict verdict, const Token& token, Index need,
                            const NodeId& leader, Index committed);
// The same for a write. The state machine judged the session that came with the first attempt, not
// that of a retry.
protocol::Error RefusedWrite(protocol::Verdict verdict);

// Something exceeds one of the cluster's limits. `code` is kMalformed if the request was refused
// before it was proposed, and kPreconditionFailed if the state machine refused it.
protocol::Error TooLarge(protocol::ErrorCode code, const protocol::TooLarge& beyond);
// The leadership cannot go to `to`.
protocol::Error CannotTakeOver(const NodeView& node, const NodeId& to);
// It was not handed over to `to` (empty: to anybody) in time. If a leader was asked, it may still
// happen.
protocol::Error NotHandedOver(const NodeView& node, const NodeId& to, bool was_asked);
// The state machine has refused `change`.
protocol::Error RefusedChange(const protocol::ChangeMember& change,
                              protocol::MemberRefused::Why why);

// The client's id cannot be used: its outcome is forgotten, another command used it, or the write
// was cancelled.
protocol::Error Forgotten(const protocol::TaggedWriteName& write);
// The transaction was executed at `index`, but what it has read is no longer known.
protocol::Error ReadsForgotten(const protocol::TaggedWriteName& txn, Index index);
protocol::Error SeqReused(const protocol::WriteId& id);
protocol::Error Cancelled(const protocol::WriteName& write);

// Such a command is not refused while the disk keeps its space for a snapshot.
bool StoresNoValue(const raft::Payload& payload);

}  // namespace tidemark::server

#endif  // TIDEMARK_NODE_SERVER_REFUSALS_H_
