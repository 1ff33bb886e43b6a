// Builds the errors with which requests are refused, so that each text is defined once.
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
  kLink,          // the request's turn to be forwarded to the leader
  kRegistration,  // this node's registration as a writer (writes/write_id_allocator.h)
  kLog,           // space in this leader's log
};
// Returns the error for a request that timed out before anything was proposed. If no leader is
// known, the error says so instead of naming `awaited`. `need` is the index that a read-your-writes
// read needs, and otherwise zero.
protocol::Error Expired(const NodeView& node, Awaited awaited, Index need = {});
// Returns the error for a proposed `write` whose outcome was not known in time.
protocol::Error WriteTimedOut(const NodeView& node, const protocol::Command& write);
// Returns the error for a `write` that may have been executed by an entry that this node skipped by
// installing a snapshot. Its outcome is no longer stored.
protocol::Error OutcomeMissed(const NodeView& node, const protocol::Command& write);
protocol::Error TooManyOpen(const NodeView& node);
// Returns the error for a request whose write id already has `max` open requests.
protocol::Error TooManyWithOneId(const NodeView& node, size_t max);
// Returns the error for a write that the leader cannot append.
protocol::Error NotAppended(const NodeView& node, RefusalReason refusal_reason);
// Returns the error for a membership `change` that the leader has refused because too few voters
// would be reachable after it. A duplicate of the request may still be accepted, so the outcome is
// unknown.
protocol::Error QuorumDoubted(const NodeView& node, const protocol::Command& change);
// Returns the error of a node that serves nothing: its state differs or may differ from the
// others', its disk was rolled back, it was removed, or it is fenced.
protocol::Error Untrusted(const NodeView& node);
// Like Untrusted, but for a `write` that was already proposed, so that its outcome is unknown.
protocol::Error UntrustedAbout(const NodeView& node, const protocol::Command& write);
// Like Untrusted, but for a leadership transfer that was already requested from a leader.
protocol::Error UntrustedAboutTransfer(const NodeView& node);
// Returns `error`, which says that this attempt at a write had no effect. If the client chose the
// write id, adds that an earlier attempt may still have taken effect.
protocol::Error OfThisTry(protocol::Error error, bool has_clients_id);
// Returns the error for a read that is refused because too many reads are waiting. The read would
// have waited for index `need` or for the leader, for about `expected`.
protocol::Error TooManyWaiting(const NodeView& node, Index need, std::optional<Duration> expected);

// Returns the error for a long poll that is refused because too many polls are waiting.
protocol::Error TooManyWatchers(const NodeView& node);
// Returns the error for a read that needs a higher feature level than the cluster has
// (docs/internals/consensus.md, levels).
protocol::Error LevelTooLow(const NodeView& node, raft::Level level = kQueryLevel);
// Returns the error for a read if this node cannot prove that it has all writes acknowledged more
// than `bound` ago.
protocol::Error Stale(const NodeView& node, Duration bound);
// Returns the error for a read whose index `need` is not applied here, and that may neither wait
// longer nor be forwarded.
protocol::Error Behind(const NodeView& node, Index need);
// Returns the error for a long poll that asks for discarded changes. The serving node has kept only
// those after index `horizon`.
protocol::Error Compacted(const protocol::Served& served, Index horizon);
// Returns the error for a long poll without `since`, if any log index at which it could start might
// miss a write (watches/poll.h).
protocol::Error NoPosition(const NodeId& node);

// Returns the error for a read whose session token or last_write_index does not belong to this
// cluster's history. `committed` is the highest index known to be committed. `leader` may be empty.
// REQUIRES: `verdict` is not kHolds.
protocol::Error RefusedRead(protocol::Verdict verdict, const Token& token, Index need,
                            const NodeId& leader, Index committed);
// Returns the error for a write whose session token does not belong to this cluster's history. If
// the write was retried, `verdict` is about the token of its first attempt.
protocol::Error RefusedWrite(protocol::Verdict verdict);

// Returns the error for a request that exceeds one of the cluster's size limits. `code` is
// kMalformed if the request was refused before it was proposed, and kPreconditionFailed if the
// state machine refused it.
protocol::Error TooLarge(protocol::ErrorCode code, const protocol::TooLarge& beyond);
// Returns the error that the leadership cannot be transferred to `to`.
protocol::Error CannotTakeOver(const NodeView& node, const NodeId& to);
// Returns the error for a leadership transfer to `to` (empty: any voter) that timed out. If
// `was_asked`, a leader was asked, so the transfer may still happen.
protocol::Error NotHandedOver(const NodeView& node, const NodeId& to, bool was_asked);
// Returns the error for a membership `change` that the state machine has refused.
protocol::Error RefusedChange(const protocol::ChangeMember& change,
                              protocol::MemberRefused::Why why);

// Forgotten, SeqReused and Cancelled say why a client's write id cannot be used: its outcome is no
// longer stored, another command used the id, or the write was cancelled.
protocol::Error Forgotten(const protocol::TaggedWriteName& write);
// Returns the error for a transaction that was executed at `index`, but whose read results are no
// longer stored.
protocol::Error ReadsForgotten(const protocol::TaggedWriteName& txn, Index index);
protocol::Error SeqReused(const protocol::WriteId& id);
protocol::Error Cancelled(const protocol::WriteName& write);

// Returns whether the command stores no value. Such commands are accepted even while the remaining
// disk space is reserved for a snapshot.
bool StoresNoValue(const raft::Payload& payload);

}  // namespace tidemark::server

#endif  // TIDEMARK_NODE_SERVER_REFUSALS_H_
