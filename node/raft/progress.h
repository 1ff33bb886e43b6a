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
#include "node/raft/log.h"
#include "node/raft/log_cursor.h"
#include "node/raft/messages.h"
#include "node/raft/receiver_watch.h"
#include "node/raft/snapshot.h"
#include "node/raft/snapshot_transfer.h"
#include "node/raft/types.h"

namespace tidemark::raft {

// What a leader remembers of a peer while another incarnation has its name.
struct FormerPeer {
  LogPosition acknowledged;
  uint64_t acknowledged_round = 0;
  std::optional<LogPosition> lost_entry;
};

// What a leader needs to decide whether to ping a peer, and what it has learned from that.
struct Pings {
  uint64_t awaited_round = 0;   // of the last heartbeat that the peer was sent
  uint64_t answered_round = 0;  // the last one that it has answered in any way
  bool due = false;             // until the next CollectReady
  Duration round_trip;          // of the last Pong since the last heartbeat
  Duration round_trip_before;   // the same, a heartbeat earlier
  Duration ack_timeout;         // how long its acknowledgements may take, as of its last Pong
};

class Progress {
 public:
  // Nothing is known about the peer yet. Until it says otherwise, the leader assumes that its log
  // is complete up to `last`, so that the first entries need not wait for an answer. `followed` and
  // `answered` are the initial values of last_followed() and last_answered().
  Progress(Member peer, Index last, Time followed, Time answered)
      : peer_(peer), next_index_(last.Next()), last_followed_(followed), last_answered_(answered) {}

  const Member& peer() const { return peer_; }
  // Set if the peer's disk was rolled back in this term: the peer lacked this entry, which it had
  // acknowledged. Stays set as long as this leader leads, even if the peer has the entry again.
  const std::optional<LogPosition>& lost_entry() const { return lost_entry_; }
  // Whether the peer is sent Rollback and nothing else, because it has not shown since then that it
  // has the entry.
  bool is_sent_rollback() const { return is_sent_rollback_; }
  Index match_index() const { return match_index_; }
  Index next_index() const { return next_index_; }
  uint64_t acked_round() const { return acked_round_; }
  // When the peer first confirmed this round.
  Time acked_at() const { return acked_at_; }
  // The beginning of the last round, or the time of the last Ping, that the peer has answered. The
  // peer followed this leader then or later.
  Time last_followed() const { return last_followed_; }
  // When the peer last answered anything but a Ping in this term. This proves only that it runs.
  Time last_answered() const { return last_answered_; }
  // Up to where the peer was told that the entries which it was sent are committed.
  Index sent_commit() const { return sent_commit_; }
  // Whether the peer must be sent the current round, and whether it must be sent a CommitNotice
  // even if entries are on their way. Both until the next CollectReady.
  bool round_due() const { return round_due_; }
  bool notice_due() const { return notice_due_; }

  // Whether entries from next_index on may be sent now. At most `max_inflight` messages may be
  // unanswered; while the leader probes, only one. Only the last message may exceed `max_bytes`.
  bool MaySendEntries(size_t max_inflight, std::optional<uint64_t> max_bytes) const;
  // Whether nothing has come back since the last probe, which may still be on its way.
  bool probe_is_open() const { return probe_is_open_; }
  Pings& pings() { return pings_; }
  const Pings& pings() const { return pings_; }
  LogCursor& cursor() { return cursor_; }
  bool replicating() const { return state_ == State::kReplicate; }
  // The snapshot that the peer is sent, because it needs it before any entry; null if there is
  // none.
  SnapshotTransfer* transfer() { return transfer_ ? &*transfer_ : nullptr; }
  const SnapshotTransfer* transfer() const { return transfer_ ? &*transfer_ : nullptr; }

  // The log does not contain next_index - 1 any more, so the peer is sent this snapshot.
  void BeginTransfer(Snapshot snapshot);
  // The same, but there is nothing to send yet.
  void AwaitSnapshot();
  bool awaits_snapshot() const { return state_ == State::kSnapshot && !transfer_; }
  // From `now` on the peer counts as making progress, although it has not answered yet.
  void RestartWatch(Time now) { receiver_watch_.emplace(now); }
  // Not null from the peer's first answer about a snapshot, or the first read of the disk for it,
  // until the peer lacks no more than the log keeps anyway.
  const ReceiverWatch* receiver_watch() const {
    return receiver_watch_ ? &*receiver_watch_ : nullptr;
  }
  // The peer has answered how much of the snapshot it has. Requires transfer().
  void SnapshotWritten(Time now);
  // The peer has acknowledged entries. The log always keeps its last `kept` bytes. The
  // leader can send the entries after `log_base`.
  void EntriesAcknowledged(Time now, const Log& log, Index log_base, uint64_t kept);

  // The peer was sent a message with `entries` entries after next_index - 1, which have `bytes`,
  // and with this commit index. See Options for `any_probe_counts`.
  void Sent(size_t entries, uint64_t bytes, Index commit_index, bool any_probe_counts);
  // The peer was sent a CommitNotice for `committed`.
  void SentNotice(Index committed);
  // Whether the peer was sent entries since the last heartbeat and has acknowledged everything.
  // Then a heartbeat would tell neither side anything new.
  bool heard_by_entries() const { return entries_sent_ && replicating() && inflight_.empty(); }
  void BeginHeartbeat() {
    entries_sent_ = false;
    if (transfer_) transfer_->AskForProbe();
  }
  // To be called with each heartbeat. `near`: the peer answers, and has everything that the leader
  // had an election timeout ago. `answered`: it has answered since the last heartbeat.
  void CountHeartbeat(bool near, bool answered) {
    if (!near || !replicating()) {
      heartbeats_near_ = 0;
    } else if (answered) {
      ++heartbeats_near_;
    }
  }
  // The number of heartbeats that the peer has answered since it became `near` (see
  // CountHeartbeat).
  uint32_t heartbeats_near() const { return heartbeats_near_; }
  // The peer must be sent the current round.
  void SetRoundDue() { round_due_ = true; }
  // To be called with each heartbeat: a probe that was lost, or had no effect, may be repeated.
  void AllowProbe() { probe_unanswered_ = false; }
  void SetNoticeDue() { notice_due_ = true; }
  void NothingDue() { round_due_ = notice_due_ = pings_.due = false; }

  // The peer has answered `round`, which began at `begun`. So it followed this leader then or
  // later. `begun` is absent if that was so long ago that it proves nothing. The answer shows that
  // the peer has the log up to `has`. Only an answer that shows everything which the peer had
  // acknowledged confirms the round: otherwise its disk may have been rolled back.
  void Answered(Time now, uint64_t round, std::optional<Time> begun, Index has);
  // The peer has answered a Ping that was sent `at` this time.
  void Followed(Time at) { last_followed_ = std::max(last_followed_, at); }
  // The peer's log equals `log`, the leader's, up to `match_index`. `last_round` is the last round
  // that has begun. match_index() never decreases (figure 2) unless the peer's disk is rolled back.
  // A peer that has no room for all entries of a probe is probed again. If the peer has reached
  // `log_base`, the transfer of a snapshot is complete.
  void Matched(Index match_index, const Log& log, Index log_base, uint64_t last_round);
  // The peer lacks the entry before those that it was sent (§5.3). Decreases next_index(), by a
  // whole term if the hint allows that. A late answer has no effect.
  void Conflicted(const Conflict& conflict, const Log& log);
  // Returns whether this answer to a message of `round` proves that the peer's disk was rolled
  // back: the peer lacks an entry that it had acknowledged before the round began. It does not
  // matter what the peer was sent since then, even if it was a snapshot, nor after which entry.
  bool ProvesRollback(const Conflict& conflict, uint64_t round) const;
  // The disk of a node without a vote was rolled back. That does no harm, since its
  // acknowledgements do not count.
  void ForgetMatch();
  // The disk of a voter was rolled back and lacks `lost`. From now on the peer is sent Rollback, in
  // rounds after `last_round`.
  void MarkRolledBack(LogPosition lost, uint64_t last_round);
  // The last entry that the peer has acknowledged and that was in the leader's log at that time.
  LogPosition acknowledged() const { return acknowledged_; }
  // Another incarnation takes this one's name. If this one comes back, a new Progress begins with
  // what it had acknowledged: somebody may have put an older copy of its disk in place.
  FormerPeer former() const { return {acknowledged_, acknowledged_round_, lost_entry_}; }
  void Remember(const FormerPeer& former, uint64_t last_round);
  // Returns whether this answer to `round` shows that the peer has the lost entry, because the
  // right disk is back. Then the peer is sent entries again, as an unlisted node is.
  bool Recover(const Appended& appended, uint64_t round, uint64_t last_round);

 private:
  friend struct StateView;  // raft.h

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
  std::optional<SnapshotTransfer> transfer_;  // only in kSnapshot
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
