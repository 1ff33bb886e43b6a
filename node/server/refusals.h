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
enum class WaitReason {
  kLeaderReply,     // the leader's answer, or at the leader a majority's confirmation
  kMissingEntries,  // entries that this node has not applied
  kForwardLimit,    // the request's turn to be forwarded to the leader
  kRegistration,    // this node's registration as a writer (writes/write_id_allocator.h)
  kLogSpace,        // space in this leader's log
};
// Returns the error for a request that timed out before anything was proposed. If no leader is
// known, the error says so instead of naming `wait_reason`. `min_index` is the index that a
// read-your-writes read needs, and otherwise zero.
protocol::Error TimeoutError(const NodeView& node, WaitReason wait_reason, Index min_index = {});
// Returns the error for a proposed `write` whose outcome was not known in time.
protocol::Error WriteTimeoutError(const NodeView& node, const protocol::Command& write);
// Returns the error for a `write` that may have been executed by an entry that this node skipped by
// installing a snapshot. Its outcome is no longer stored.
protocol::Error OutcomeMissedError(const NodeView& node, const protocol::Command& write);
protocol::Error TooManyPendingError(const NodeView& node);
// Returns the error for a request whose write id already has `max_requests` pending requests.
protocol::Error TooManyWithSameIdError(const NodeView& node, size_t max_requests);
// Returns the error for a write that the leader cannot append.
protocol::Error NotAppendedError(const NodeView& node, RefusalReason refusal_reason);
// Returns the error for a membership `change` that the leader has refused because too few voters
// would be reachable after it. A duplicate of the request may still be accepted, so the outcome is
// unknown.
protocol::Error QuorumInDoubtError(const NodeView& node, const protocol::Command& change);
// Returns the error of a node that serves nothing: its state differs or may differ from the
// others', its disk was rolled back, it was removed, or it is fenced.
protocol::Error NotServingError(const NodeView& node);
// Like NotServingError, but for a `write` that was already proposed, so that its outcome is
// unknown.
protocol::Error NotServingWriteError(const NodeView& node, const protocol::Command& write);
// Like NotServingError, but for a leadership transfer that was already requested from a leader.
protocol::Error NotServingTransferError(const NodeView& node);
// Returns `error`, which says that this attempt at a write had no effect. If the client chose the
// write id, adds that an earlier attempt may still have taken effect.
protocol::Error WithRetryCaveat(protocol::Error error, bool has_client_write_id);
// Returns the error for a read that is refused because too many reads are waiting. The read would
// have waited for `min_index` or for the leader, for about `expected_wait`.
protocol::Error TooManyWaitingReadsError(const NodeView& node, Index min_index,
                                         std::optional<Duration> expected_wait);

// Returns the error for a long poll that is refused because too many polls are waiting.
protocol::Error TooManyWatchersError(const NodeView& node);
// Returns the error for a read that needs a higher feature level than the cluster has
// (docs/internals/consensus.md, levels).
protocol::Error LevelTooLowError(const NodeView& node,
                                 raft::FeatureLevel level = kQueryFeatureLevel);
// Returns the error for a read if this node cannot prove that it has all writes acknowledged more
// than `bound` ago.
protocol::Error StaleError(const NodeView& node, Duration bound);
// Returns the error for a read whose `min_index` is not applied here, and that may neither wait
// longer nor be forwarded.
protocol::Error BehindError(const NodeView& node, Index min_index);
// Returns the error for a long poll that asks for discarded changes. The serving node has kept only
// those after `compacted_index`.
protocol::Error CompactedError(const protocol::ServedByNode& served_by, Index compacted_index);
// Returns the error for a long poll without `since`, if any log index at which it could start might
// miss a write (watches/poll.h).
protocol::Error NoPositionError(const NodeId& node);

// Returns the error for a read whose session token or last_write_index does not belong to this
// cluster's history. `commit_index` is the highest index known to be committed. `leader` may be
// empty. REQUIRES: `verdict` is not kValid.
protocol::Error RefusedReadError(protocol::Verdict verdict, const Token& token, Index min_index,
                                 const NodeId& leader, Index commit_index);
// Returns the error for a write whose session token does not belong to this cluster's history. If
// the write was retried, `verdict` is about the token of its first attempt.
protocol::Error RefusedWriteError(protocol::Verdict verdict);

// Returns the error for a request that exceeds one of the cluster's size limits. `code` is
// kMalformed if the request was refused before it was proposed, and kPreconditionFailed if the
// state machine refused it.
protocol::Error TooLargeError(protocol::ErrorCode code, const protocol::TooLarge& exceeded);
// Returns the error that the leadership cannot be transferred to `to`.
protocol::Error TransferRefusedError(const NodeView& node, const NodeId& to);
// Returns the error for a leadership transfer to `to` (empty: any voter) that timed out. If
// `was_requested`, a leader was asked, so the transfer may still happen.
protocol::Error TransferTimeoutError(const NodeView& node, const NodeId& to, bool was_requested);
// Returns the error for a membership `change` that the state machine has refused.
protocol::Error RefusedMemberChangeError(const protocol::ChangeMember& change,
                                         protocol::MemberRefused::Cause cause);

// OutcomeForgottenError, SeqReusedError and CancelledError say why a client's write id cannot be
// used: its outcome is no longer stored, another command used the id, or the write was cancelled.
protocol::Error OutcomeForgottenError(const protocol::TaggedWriteName& write);
// Returns the error for a transaction that was executed at `index`, but whose read results are no
// longer stored.
protocol::Error ReadsForgottenError(const protocol::TaggedWriteName& txn, Index index);
protocol::Error SeqReusedError(const protocol::WriteId& id);
protocol::Error CancelledError(const protocol::WriteName& write);

// Returns whether the command stores no value. Such commands are accepted even while the remaining
// disk space is reserved for a snapshot.
bool StoresNoValue(const raft::Payload& payload);

}  // namespace tidemark::server

#endif  // TIDEMARK_NODE_SERVER_REFUSALS_H_
