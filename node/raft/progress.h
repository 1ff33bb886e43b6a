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
struct FormerPeer {
  LogPosition acknowledged;
  uint64_t acknowledged_round = 0;
  std::optional<LogPosition> lost_entry;
};

// The state with which a leader decides whether to ping a peer, and the results of its pings.
struct Pings {
  uint64_t awaited_round = 0;   // the round of the last heartbeat sent to the peer
  uint64_t answered_round = 0;  // the last round that the peer has answered in any way
  bool due = false;             // the next CollectReady must send a Ping
  Duration round_trip;          // measured by the last Pong since the last heartbeat
  Duration round_trip_before;   // `round_trip` as of one heartbeat earlier
  // The timeout for acknowledgements, based on the last Pong. Reset to zero at a heartbeat if the
  // peer has answered the previous one.
  Duration ack_timeout;
};

class Progress {
 public:
  // Nothing is known about the peer yet. Until it says otherwise, the leader assumes that its log
  // is complete up to `last`, so that the first entries need not wait for an answer. `followed` and
  // `answered` are the initial values of last_followed() and last_answered().
  Progress(Member peer, Index last, Time followed, Time answered)
      : peer_(peer), next_index_(last.Next()), last_followed_(followed), last_answered_(answered) {}

  const Member& peer() const { return peer_; }
  // Returns the acknowledged entry that the peer lost in a disk rollback, if any. Stays set for the
  // rest of this leadership, even if the peer regains the entry.
  const std::optional<LogPosition>& lost_entry() const { return lost_entry_; }
  // Returns whether the peer gets only Rollback messages, which tell it that its disk lost
  // acknowledged entries.
  bool is_sent_rollback() const { return is_sent_rollback_; }
  Index match_index() const { return match_index_; }
  Index next_index() const { return next_index_; }
  uint64_t acked_round() const { return acked_round_; }
  // Returns when the peer first confirmed acked_round().
  Time acked_at() const { return acked_at_; }
  // Returns the latest time at which the peer is known to have followed this leader: when the last
  // heartbeat round or Ping that it has answered began.
  Time last_followed() const { return last_followed_; }
  // Returns when this leader last accepted an AppendReply from the peer, or else began to track it.
  // Such a reply proves only that the peer is running.
  Time last_answered() const { return last_answered_; }
  // Returns the highest commit index that was sent to the peer, capped at the last entry that was
  // sent to it.
  Index sent_commit() const { return sent_commit_; }
  // round_due(): the peer must be sent the current heartbeat round. notice_due(): it must be sent a
  // CommitNotice even if entries are in flight. The next CollectReady clears both.
  bool round_due() const { return round_due_; }
  bool notice_due() const { return notice_due_; }

  // Returns whether entries may be sent now. That needs fewer than `max_inflight` unanswered
  // messages, with at most `max_bytes` in total. While the leader searches for the match index, an
  // unanswered message blocks the next until AllowProbe.
  bool MaySendEntries(size_t max_inflight, std::optional<uint64_t> max_bytes) const;
  // Returns whether no reply has arrived since the last probe, which may still be in flight.
  bool probe_is_open() const { return probe_is_open_; }
  Pings& pings() { return pings_; }
  const Pings& pings() const { return pings_; }
  LogCursor& cursor() { return cursor_; }
  bool replicating() const { return state_ == State::kReplicate; }
  // Returns the snapshot transfer to the peer, which must finish before it gets entries; null if
  // there is none.
  SnapshotTransfer* transfer() { return transfer_ ? &*transfer_ : nullptr; }
  const SnapshotTransfer* transfer() const { return transfer_ ? &*transfer_ : nullptr; }

  // Starts sending `snapshot` to the peer, because the log no longer contains next_index - 1.
  void BeginTransfer(Snapshot snapshot);
  // Marks the peer as needing a snapshot, without starting a transfer yet.
  void AwaitSnapshot();
  bool awaits_snapshot() const { return state_ == State::kSnapshot && !transfer_; }
  // Starts tracking the peer's catch-up afresh, as if the peer had made progress at `now`.
  void RestartWatch(Time now) { receiver_watch_.emplace(now); }
  // Returns the tracker of the peer's progress while it catches up from a snapshot or from entries
  // on disk, or null. Tracking ends when the peer lacks only entries that the log keeps anyway.
  const ReceiverWatch* receiver_watch() const {
    return receiver_watch_ ? &*receiver_watch_ : nullptr;
  }
  // Records that the peer has reported how much of the snapshot it has. Requires transfer().
  void SnapshotWritten(Time now);
  // Updates the catch-up tracking after an acknowledgement. The log always keeps its last `kept`
  // bytes. `log_base` is the index after which the leader can send entries.
  void EntriesAcknowledged(Time now, const Log& log, Index log_base, uint64_t kept);

  // Records that the peer was sent a message with `entries` entries from next_index() on, `bytes`
  // in total, and `commit_index`. See Options for `any_probe_counts`.
  void Sent(size_t entries, uint64_t bytes, Index commit_index, bool any_probe_counts);
  // Records that the peer was sent a CommitNotice for `committed`.
  void SentNotice(Index committed);
  // Whether the peer was sent entries since the last heartbeat and has acknowledged everything.
  // Then a heartbeat would tell neither side anything new.
  bool heard_by_entries() const { return entries_sent_ && replicating() && inflight_.empty(); }
  void BeginHeartbeat() {
    entries_sent_ = false;
    if (transfer_) transfer_->AskForProbe();
  }
  // Call this with each heartbeat. `near`: the peer is responsive, and has everything that the
  // leader had an election timeout ago. `answered`: the peer has replied since the last heartbeat.
  void CountHeartbeat(bool near, bool answered) {
    if (!near || !replicating()) {
      heartbeats_near_ = 0;
    } else if (answered) {
      ++heartbeats_near_;
    }
  }
  // Returns how many heartbeats the peer has answered while continuously keeping up with the log
  // (see CountHeartbeat).
  uint32_t heartbeats_near() const { return heartbeats_near_; }
  // Schedules a message to the peer with the current heartbeat round.
  void SetRoundDue() { round_due_ = true; }
  // Allows another probe, in case the last one was lost or had no effect. Call it with each
  // heartbeat.
  void AllowProbe() { probe_unanswered_ = false; }
  void SetNoticeDue() { notice_due_ = true; }
  void NothingDue() { round_due_ = notice_due_ = pings_.due = false; }

  // Records the peer's reply to heartbeat round `round`. `begun` is when that round began, if still
  // known. The reply shows that the peer has the log up to `has`. If the peer had already
  // acknowledged more, its disk may have been rolled back, so the reply does not confirm the round.
  void Answered(Time now, uint64_t round, std::optional<Time> begun, Index has);
  // Records that the peer followed this leader at time `at` or later.
  void Followed(Time at) { last_followed_ = std::max(last_followed_, at); }
  // Records that the peer's log matches the leader's `log` up to `match_index`. A lower value does
  // not decrease match_index() (figure 2). Probing ends only once the peer has the probed entries.
  // A snapshot transfer ends once the peer has reached `log_base`. `last_round` is the latest
  // heartbeat round.
  void Matched(Index match_index, const Log& log, Index log_base, uint64_t last_round);
  // Handles a rejected AppendEntries (§5.3): decreases next_index(), by a whole term if `conflict`
  // allows that. Has no effect if the reply is late or the peer needs a snapshot.
  void Conflicted(const Conflict& conflict, const Log& log);
  // Returns whether this rejection of a message of heartbeat round `round` proves that the peer's
  // disk was rolled back: the peer lacks an entry that it had acknowledged before the round began.
  // This holds whatever the peer was sent since then, even a snapshot.
  bool ProvesRollback(const Conflict& conflict, uint64_t round) const;
  // Resets the match index of a non-voter whose disk was rolled back. That is harmless, because its
  // acknowledgements do not count.
  void ForgetMatch();
  // Records that this voter's disk was rolled back and lacks `lost`. From now on the peer is sent
  // Rollback messages. `last_round` is the latest heartbeat round.
  void MarkRolledBack(LogPosition lost, uint64_t last_round);
  // Returns the position of the last entry that the peer has acknowledged. Acknowledgements of
  // entries that were already compacted away are not recorded.
  LogPosition acknowledged() const { return acknowledged_; }
  // former() returns the state to save when a node with other data (another incarnation) takes this
  // peer's name. Remember restores that state if this peer comes back, so that a rollback of its
  // disk is still detected.
  FormerPeer former() const { return {acknowledged_, acknowledged_round_, lost_entry_}; }
  void Remember(const FormerPeer& former, uint64_t last_round);
  // Returns whether this reply shows that a peer has regained the entry that it lost in a disk
  // rollback. If so, replication resumes, but the peer still does not count towards a quorum.
  bool Recover(const Appended& appended, uint64_t round, uint64_t last_round);

 private:
  friend struct StateView;  // lets verification tools copy and compare nodes

  enum class State { kProbe, kReplicate, kSnapshot };
  struct Inflight {
    Index last;
    uint64_t bytes = 0;
  };

  void Probe(Index next);

  Member peer_;
  State state_ = State::kReplicate;
  bool probe_unanswered_ = false;
  bool round_due_ = false;
  bool notice_due_ = false;
  bool entries_sent_ = false;
  Index probed_;  // the probing ends when the peer has this entry
  Index match_index_;
  LogPosition acknowledged_;
  uint64_t acknowledged_round_ = 0;  // the last round that had begun when acknowledged_ was set
  std::optional<LogPosition> lost_entry_;
  bool is_sent_rollback_ = false;
  uint64_t rollback_round_ = 0;  // the last round that had begun when lost_entry_ was set
  Index next_index_;
  Index sent_commit_;
  std::deque<Inflight> inflight_;             // the unanswered messages with entries
  std::optional<SnapshotTransfer> transfer_;  // set only in state kSnapshot
  std::optional<ReceiverWatch> receiver_watch_;
  uint64_t acked_round_ = 0;
  Time acked_at_;
  Time last_followed_;
  Time last_answered_;
  uint32_t heartbeats_near_ = 0;
  bool probe_is_open_ = false;
  Pings pings_;
  LogCursor cursor_;
};

// Returns the first entry that the peer is known to lack.
Index FirstLacking(const Conflict& conflict);

}  // namespace tidemark::raft

#endif  // TIDEMARK_NODE_RAFT_PROGRESS_H_
