// What a leader knows about one peer, and how fast it sends to it (pipelining, dissertation
// §10.2.1). The states probe, replicate and snapshot are those of etcd.
#ifndef TIDEMARK_NODE_RAFT_PROGRESS_H_
#define TIDEMARK_NODE_RAFT_PROGRESS_H_

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>

#include "common/base/time.h"
#include "node/raft/catch_up_tracker.h"
#include "node/raft/log.h"
#include "node/raft/log_cursor.h"
#include "node/raft/messages.h"
#include "node/raft/snapshot.h"
#include "node/raft/snapshot_transfer.h"
#include "node/raft/types.h"

namespace tidemark::raft {

// The progress that a leader saves for a peer while a node with other data (another incarnation)
// uses the peer's name.
struct SavedProgress {
  LogPosition last_acked_entry;
  uint64_t round_at_last_ack = 0;
  std::optional<LogPosition> lost_entry;
};

// The state with which a leader decides whether to ping a peer, and the results of its pings.
struct PingState {
  uint64_t last_sent_round = 0;     // the round of the last heartbeat sent to the peer
  uint64_t last_replied_round = 0;  // the last round that the peer has answered in any way
  bool is_ping_due = false;         // the next CollectReady must send a Ping
  Duration round_trip;              // measured by the last Pong since the last heartbeat
  Duration previous_round_trip;     // `round_trip` as of one heartbeat earlier
  // The timeout for acknowledgements, based on the last Pong. Reset to zero at a heartbeat if the
  // peer has answered the previous one.
  Duration ack_timeout;
};

class Progress {
 public:
  // Nothing is known about the peer yet. Until it says otherwise, the leader assumes that its log
  // is complete up to `last_index`, so that the first entries need not wait for an answer.
  // `confirmed_at` and `replied_at` are the initial values of last_confirmed_at() and
  // last_reply_at().
  Progress(Member peer, Index last_index, Time confirmed_at, Time replied_at)
      : member_(peer),
        next_index_(last_index.Next()),
        last_confirmed_at_(confirmed_at),
        last_reply_at_(replied_at) {}

  const Member& member() const { return member_; }
  // Returns the acknowledged entry that the peer lost in a disk rollback, if any. Stays set for the
  // rest of this leadership, even if the peer regains the entry.
  const std::optional<LogPosition>& lost_entry() const { return lost_entry_; }
  // Returns whether the peer gets only RollbackNotice messages, which tell it that its disk lost
  // acknowledged entries.
  bool needs_rollback_notice() const { return needs_rollback_notice_; }
  Index match_index() const { return match_index_; }
  Index next_index() const { return next_index_; }
  uint64_t acked_round() const { return acked_round_; }
  // Returns when the peer first confirmed acked_round().
  Time round_acked_at() const { return round_acked_at_; }
  // Returns the latest time at which the peer is known to have followed this leader: when the last
  // heartbeat round or Ping that it has answered began.
  Time last_confirmed_at() const { return last_confirmed_at_; }
  // Returns when this leader last accepted an AppendReply from the peer, or else began to track it.
  // Such a reply proves only that the peer is running.
  Time last_reply_at() const { return last_reply_at_; }
  // Returns the highest commit index that was sent to the peer, capped at the last entry that was
  // sent to it.
  Index sent_commit_index() const { return sent_commit_index_; }
  // is_round_due(): the peer must be sent the current heartbeat round. is_commit_notice_due(): it
  // must be sent a CommitNotice even if entries are in flight. The next CollectReady clears both.
  bool is_round_due() const { return is_round_due_; }
  bool is_commit_notice_due() const { return is_commit_notice_due_; }

  // Returns whether entries may be sent now. That needs fewer than `max_messages` unanswered
  // messages, with at most `max_bytes` in total. While the leader searches for the match index, an
  // unanswered message blocks the next until AllowProbe.
  bool MaySendEntries(size_t max_messages, std::optional<uint64_t> max_bytes) const;
  // Returns whether no reply has arrived since the last probe, which may still be in flight.
  bool is_probe_in_flight() const { return is_probe_in_flight_; }
  PingState& ping_state() { return ping_state_; }
  const PingState& ping_state() const { return ping_state_; }
  LogCursor& log_cursor() { return log_cursor_; }
  bool is_replicating() const { return state_ == ReplicationState::kReplicate; }
  // Returns the snapshot transfer to the peer, which must finish before it gets entries; null if
  // there is none.
  SnapshotTransfer* snapshot_transfer() {
    return snapshot_transfer_ ? &*snapshot_transfer_ : nullptr;
  }
  const SnapshotTransfer* snapshot_transfer() const {
    return snapshot_transfer_ ? &*snapshot_transfer_ : nullptr;
  }

  // Starts sending `snapshot` to the peer, because the log no longer contains next_index - 1.
  void BeginSnapshotTransfer(Snapshot snapshot);
  // Marks the peer as needing a snapshot, without starting a transfer yet.
  void AwaitSnapshot();
  bool awaits_snapshot() const {
    return state_ == ReplicationState::kSnapshot && !snapshot_transfer_;
  }
  // Starts tracking the peer's catch-up afresh, as if the peer had made progress at `now`.
  void RestartCatchUpTracker(Time now) { catch_up_tracker_.emplace(now); }
  // Returns the tracker of the peer's progress while it catches up from a snapshot or from entries
  // on disk, or null. Tracking ends when the peer lacks only entries that the log keeps anyway.
  const CatchUpTracker* catch_up_tracker() const {
    return catch_up_tracker_ ? &*catch_up_tracker_ : nullptr;
  }
  // Records that the peer has reported how much of the snapshot it has. Requires
  // snapshot_transfer().
  void OnSnapshotProgress(Time now);
  // Updates the catch-up tracking after an acknowledgement. The log always keeps its last
  // `keep_log_bytes` bytes. `log_base` is the index after which the leader can send entries.
  void UpdateCatchUpTracker(Time now, const Log& log, Index log_base, uint64_t keep_log_bytes);

  // Records that the peer was sent a message with `entry_count` entries from next_index() on,
  // `bytes` in total, and `commit_index`. See Options for `accept_any_probe_reply`.
  void OnAppendSent(size_t entry_count, uint64_t bytes, Index commit_index,
                    bool accept_any_probe_reply);
  // Records that the peer was sent a CommitNotice for `commit_index`.
  void OnCommitNoticeSent(Index commit_index);
  // Whether the peer was sent entries since the last heartbeat and has acknowledged everything.
  // Then a heartbeat would tell neither side anything new.
  bool can_skip_heartbeat() const {
    return has_sent_since_heartbeat_ && is_replicating() && inflight_messages_.empty();
  }
  void BeginHeartbeat() {
    has_sent_since_heartbeat_ = false;
    if (snapshot_transfer_) snapshot_transfer_->ScheduleProbe();
  }
  // Call this with each heartbeat. `is_keeping_up`: the peer is responsive, and has everything that
  // the leader had an election timeout ago. `has_replied`: the peer has replied since the last
  // heartbeat.
  void UpdateCaughtUpCount(bool is_keeping_up, bool has_replied) {
    if (!is_keeping_up || !is_replicating()) {
      caught_up_heartbeats_ = 0;
    } else if (has_replied) {
      ++caught_up_heartbeats_;
    }
  }
  // Returns how many heartbeats the peer has answered while continuously keeping up with the log
  // (see UpdateCaughtUpCount).
  uint32_t caught_up_heartbeats() const { return caught_up_heartbeats_; }
  // Schedules a message to the peer with the current heartbeat round.
  void SetRoundDue() { is_round_due_ = true; }
  // Allows another probe, in case the last one was lost or had no effect. Call it with each
  // heartbeat.
  void AllowProbe() { is_probe_paused_ = false; }
  void SetCommitNoticeDue() { is_commit_notice_due_ = true; }
  void ClearDueFlags() { is_round_due_ = is_commit_notice_due_ = ping_state_.is_ping_due = false; }

  // Records the peer's reply to heartbeat round `round`. `round_start` is when that round began, if
  // still known. The reply shows that the peer has the log up to `peer_index`. If the peer had
  // already acknowledged more, its disk may have been rolled back, so the reply does not confirm
  // the round.
  void OnReply(Time now, uint64_t round, std::optional<Time> round_start, Index peer_index);
  // Records that the peer followed this leader at `time` or later.
  void OnLeadershipConfirmed(Time time) { last_confirmed_at_ = std::max(last_confirmed_at_, time); }
  // Records that the peer's log matches the leader's `log` up to `match_index`. A lower value does
  // not decrease match_index() (figure 2). Probing ends only once the peer has the probed entries.
  // A snapshot transfer ends once the peer has reached `log_base`. `last_round` is the latest
  // heartbeat round.
  void OnAppendAccepted(Index match_index, const Log& log, Index log_base, uint64_t last_round);
  // Handles a rejected AppendEntries (§5.3): decreases next_index(), by a whole term if `conflict`
  // allows that. Has no effect if the reply is late or the peer needs a snapshot.
  void OnAppendRejected(const AppendConflict& conflict, const Log& log);
  // Returns whether this rejection of a message of heartbeat round `round` proves that the peer's
  // disk was rolled back: the peer lacks an entry that it had acknowledged before the round began.
  // This holds whatever the peer was sent since then, even a snapshot.
  bool ProvesRollback(const AppendConflict& conflict, uint64_t round) const;
  // Resets the match index of a non-voter whose disk was rolled back. That is harmless, because its
  // acknowledgements do not count.
  void ResetMatchIndex();
  // Records that this voter's disk was rolled back and lacks `lost_position`. From now on the peer
  // is sent RollbackNotice messages. `last_round` is the latest heartbeat round.
  void MarkRolledBack(LogPosition lost_position, uint64_t last_round);
  // Returns the position of the last entry that the peer has acknowledged. Acknowledgements of
  // entries that were already compacted away are not recorded.
  LogPosition last_acked_entry() const { return last_acked_entry_; }
  // SaveProgress() returns the state to save when a node with other data (another incarnation)
  // takes this peer's name. RestoreProgress() restores that state if this peer comes back, so that
  // a rollback of its disk is still detected.
  SavedProgress SaveProgress() const {
    return {last_acked_entry_, round_at_last_ack_, lost_entry_};
  }
  void RestoreProgress(const SavedProgress& saved, uint64_t last_round);
  // Returns whether this reply shows that a peer has regained the entry that it lost in a disk
  // rollback. If so, replication resumes, but the peer still does not count towards a quorum.
  bool TryRecoverFromRollback(const AppendAccepted& accepted, uint64_t round, uint64_t last_round);

 private:
  friend struct StateView;  // lets verification tools copy and compare nodes

  enum class ReplicationState { kProbe, kReplicate, kSnapshot };
  struct InflightMessage {
    Index last_index;
    uint64_t bytes = 0;
  };

  void BecomeProbe(Index probe_index);

  Member member_;
  ReplicationState state_ = ReplicationState::kReplicate;
  bool is_probe_paused_ = false;
  bool is_round_due_ = false;
  bool is_commit_notice_due_ = false;
  bool has_sent_since_heartbeat_ = false;
  Index probe_target_index_;  // the probing ends when the peer has this entry
  Index match_index_;
  LogPosition last_acked_entry_;
  uint64_t round_at_last_ack_ = 0;  // the last round that had begun when last_acked_entry_ was set
  std::optional<LogPosition> lost_entry_;
  bool needs_rollback_notice_ = false;
  uint64_t round_at_rollback_ = 0;  // the last round that had begun when lost_entry_ was set
  Index next_index_;
  Index sent_commit_index_;
  std::deque<InflightMessage> inflight_messages_;      // the unanswered messages with entries
  std::optional<SnapshotTransfer> snapshot_transfer_;  // set only in state kSnapshot
  std::optional<CatchUpTracker> catch_up_tracker_;
  uint64_t acked_round_ = 0;
  Time round_acked_at_;
  Time last_confirmed_at_;
  Time last_reply_at_;
  uint32_t caught_up_heartbeats_ = 0;
  bool is_probe_in_flight_ = false;
  PingState ping_state_;
  LogCursor log_cursor_;
};

// Returns the first entry that the peer is known to lack.
Index FirstMissingIndex(const AppendConflict& conflict);

}  // namespace tidemark::raft

#endif  // TIDEMARK_NODE_RAFT_PROGRESS_H_
