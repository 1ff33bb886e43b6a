#include "node/raft/progress.h"

#include <algorithm>
#include <utility>

#include "common/base/assert.h"

namespace tidemark::raft {

bool Progress::MaySendEntries(size_t max_messages, std::optional<uint64_t> max_bytes) const {
  if (needs_rollback_notice_) return false;
  if (!is_replicating()) return !is_probe_paused_;
  uint64_t inflight_bytes = 0;
  for (const InflightMessage& message : inflight_messages_) inflight_bytes += message.bytes;
  return inflight_messages_.size() < max_messages &&
         inflight_bytes <= max_bytes.value_or(inflight_bytes);
}

void Progress::OnAppendSent(size_t entry_count, uint64_t bytes, Index commit_index,
                            bool accept_any_probe_reply) {
  const Index last_sent_index = next_index_.Plus(entry_count).Prev();
  sent_commit_index_ = std::max(sent_commit_index_, std::min(commit_index, last_sent_index));
  if (!is_replicating()) {
    is_probe_paused_ = is_probe_in_flight_ = true;
    // The leader is searching for the peer's match index. The search ends when the peer
    // acknowledges `probe_target_index_`. With `accept_any_probe_reply`, a repeated probe raises
    // `probe_target_index_` at most to its own first entry. Otherwise, under steady writes,
    // `probe_target_index_` would rise faster than a distant peer replies.
    probe_target_index_ =
        accept_any_probe_reply && probe_target_index_
            ? std::min(std::max(probe_target_index_, next_index_), last_sent_index)
            : last_sent_index;
    return;
  }
  if (entry_count == 0) return;
  has_sent_since_heartbeat_ = true;
  next_index_ = next_index_.Plus(entry_count);
  inflight_messages_.push_back({next_index_.Prev(), bytes});
}

void Progress::OnCommitNoticeSent(Index commit_index) {
  TM_ASSERT(is_replicating() && commit_index < next_index_);
  sent_commit_index_ = std::max(sent_commit_index_, commit_index);
}

void Progress::OnReply(Time now, uint64_t round, std::optional<Time> round_start,
                       Index peer_index) {
  last_reply_at_ = std::max(last_reply_at_, now);
  if (round_start) OnLeadershipConfirmed(*round_start);
  ping_state_.last_replied_round = std::max(ping_state_.last_replied_round, round);
  if (peer_index < last_acked_entry_.index || round <= acked_round_) return;
  acked_round_ = round;
  round_acked_at_ = now;
}

void Progress::OnAppendAccepted(Index match_index, const Log& log, Index log_base,
                                uint64_t last_round) {
  TM_ASSERT(!needs_rollback_notice_);
  is_probe_in_flight_ = false;
  if (match_index > last_acked_entry_.index && match_index >= log_base) {
    last_acked_entry_ = log.PositionAt(match_index);
    round_at_last_ack_ = last_round;
  }
  match_index_ = std::max(match_index_, match_index);
  next_index_ = std::max(next_index_, match_index_.Next());
  while (!inflight_messages_.empty() && inflight_messages_.front().last_index <= match_index_) {
    inflight_messages_.pop_front();
  }
  if (state_ == ReplicationState::kProbe && match_index_ < probe_target_index_) return;
  if (state_ == ReplicationState::kSnapshot && match_index_ < log_base) return;
  snapshot_transfer_.reset();
  state_ = ReplicationState::kReplicate;
  is_probe_paused_ = false;
  probe_target_index_ = Index();
}

void Progress::OnAppendRejected(const AppendConflict& conflict, const Log& log) {
  if (state_ == ReplicationState::kSnapshot) {
    return;  // rejections are normal until the snapshot is installed
  }
  // Never probe below what the peer has acknowledged, because resending those entries would hide a
  // rollback of its disk.
  const Index acked_index = std::max(match_index_, last_acked_entry_.index);
  const bool is_late = conflict.prev_index <= acked_index || conflict.prev_index >= next_index_;
  if (is_late) return;
  Index probe_index = conflict.first_index;
  if (conflict.term) {
    // If the leader's log also contains the follower's conflicting term, the logs may match up to
    // the end of that term.
    const Index last_index_of_term = log.LastIndexUpToTerm(conflict.term);
    if (last_index_of_term && log.TermAt(last_index_of_term) == conflict.term) {
      probe_index = last_index_of_term.Next();
    }
  }
  BecomeProbe(std::clamp(probe_index, acked_index.Next(), conflict.prev_index));
}

bool Progress::ProvesRollback(const AppendConflict& conflict, uint64_t round) const {
  const Index first_missing = FirstMissingIndex(conflict);
  return first_missing && first_missing <= last_acked_entry_.index && round > round_at_last_ack_;
}

void Progress::ResetMatchIndex() {
  last_acked_entry_ = {};
  match_index_ = Index();
}

void Progress::MarkRolledBack(LogPosition lost_position, uint64_t last_round) {
  TM_ASSERT(lost_position.index);
  lost_entry_ = last_acked_entry_ = lost_position;
  needs_rollback_notice_ = true;
  round_at_rollback_ = last_round;
  match_index_ = Index();
  state_ = ReplicationState::kProbe;
  is_probe_paused_ = false;
  probe_target_index_ = Index();
  inflight_messages_.clear();
  snapshot_transfer_.reset();
  catch_up_tracker_.reset();
}

void Progress::RestoreProgress(const SavedProgress& saved, uint64_t last_round) {
  last_acked_entry_ = saved.last_acked_entry;
  round_at_last_ack_ = saved.round_at_last_ack;
  if (saved.lost_entry) MarkRolledBack(*saved.lost_entry, last_round);
}

bool Progress::TryRecoverFromRollback(const AppendAccepted& accepted, uint64_t round,
                                      uint64_t last_round) {
  TM_ASSERT(needs_rollback_notice_);
  if (round <= round_at_rollback_ || accepted.match_index < lost_entry_->index) return false;
  needs_rollback_notice_ = false;
  round_at_last_ack_ = last_round;
  return true;
}

void Progress::BecomeProbe(Index probe_index) {
  TM_ASSERT(probe_index > match_index_);
  state_ = ReplicationState::kProbe;
  is_probe_paused_ = is_probe_in_flight_ = false;
  probe_target_index_ = Index();
  next_index_ = probe_index;
  inflight_messages_.clear();
}

void Progress::OnSnapshotProgress(Time now) {
  TM_ASSERT(snapshot_transfer_);
  if (!catch_up_tracker_) catch_up_tracker_.emplace(now);
  catch_up_tracker_->OnSnapshotBytesWritten(now, snapshot_transfer_->written_bytes());
}

void Progress::UpdateCatchUpTracker(Time now, const Log& log, Index log_base,
                                    uint64_t keep_log_bytes) {
  // Nothing to track if the peer is not catching up, is receiving a snapshot, or needs another one.
  if (!catch_up_tracker_ || snapshot_transfer_ || match_index_ < log_base) return;
  if (match_index_ < log.base().index) {
    return catch_up_tracker_->UpdateMissingEntries(now,
                                                   log.last_index().value() - match_index_.value());
  }
  const uint64_t missing_bytes = log.BytesAfter(match_index_);
  if (missing_bytes <= keep_log_bytes) return catch_up_tracker_.reset();
  catch_up_tracker_->UpdateMissingBytes(now, missing_bytes);
}

void Progress::BeginSnapshotTransfer(Snapshot snapshot) {
  TM_ASSERT(snapshot.last_included.index > match_index_);
  state_ = ReplicationState::kSnapshot;
  is_probe_paused_ = false;
  probe_target_index_ = Index();
  inflight_messages_.clear();
  snapshot_transfer_.emplace(std::move(snapshot));
  if (catch_up_tracker_) catch_up_tracker_->OnTransferRestarted();
}

void Progress::AwaitSnapshot() {
  state_ = ReplicationState::kSnapshot;
  inflight_messages_.clear();
  snapshot_transfer_.reset();
  catch_up_tracker_.reset();
}

// Returns the first index that the peer is known to lack. If `conflict.term` is set, `first_index`
// only says where that term begins in the peer's log, so the result is `prev_index`.
Index FirstMissingIndex(const AppendConflict& conflict) {
  return conflict.term ? conflict.prev_index : std::min(conflict.prev_index, conflict.first_index);
}

}  // namespace tidemark::raft
