#include "node/raft/progress.h"

#include <algorithm>
#include <utility>

#include "common/base/assert.h"

namespace tidemark::raft {

bool Progress::MaySendEntries(size_t max_inflight, std::optional<uint64_t> max_bytes) const {
  if (is_sent_rollback_) return false;
  if (!replicating()) return !probe_unanswered_;
  uint64_t bytes = 0;
  for (const Inflight& message : inflight_) bytes += message.bytes;
  return inflight_.size() < max_inflight && bytes <= max_bytes.value_or(bytes);
}

void Progress::Sent(size_t entries, uint64_t bytes, Index commit_index, bool any_probe_counts) {
  const Index last = next_index_.Plus(entries).Prev();
  sent_commit_ = std::max(sent_commit_, std::min(commit_index, last));
  if (!replicating()) {
    probe_unanswered_ = probe_is_open_ = true;
    // The leader is searching for the peer's match index. The search ends when the peer
    // acknowledges `probed_`. With `any_probe_counts`, a repeated probe raises `probed_` at most to
    // its own first entry. Otherwise, under steady writes, `probed_` would rise faster than a
    // distant peer replies.
    probed_ = any_probe_counts && probed_ ? std::min(std::max(probed_, next_index_), last) : last;
    return;
  }
  if (entries == 0) return;
  entries_sent_ = true;
  next_index_ = next_index_.Plus(entries);
  inflight_.push_back({next_index_.Prev(), bytes});
}

void Progress::SentNotice(Index committed) {
  TM_ASSERT(replicating() && committed < next_index_);
  sent_commit_ = std::max(sent_commit_, committed);
}

void Progress::Answered(Time now, uint64_t round, std::optional<Time> begun, Index has) {
  last_answered_ = std::max(last_answered_, now);
  if (begun) Followed(*begun);
  pings_.answered_round = std::max(pings_.answered_round, round);
  if (has < acknowledged_.index || round <= acked_round_) return;
  acked_round_ = round;
  acked_at_ = now;
}

void Progress::Matched(Index match_index, const Log& log, Index log_base, uint64_t last_round) {
  TM_ASSERT(!is_sent_rollback_);
  probe_is_open_ = false;
  if (match_index > acknowledged_.index && match_index >= log_base) {
    acknowledged_ = log.PositionAt(match_index);
    acknowledged_round_ = last_round;
  }
  match_index_ = std::max(match_index_, match_index);
  next_index_ = std::max(next_index_, match_index_.Next());
  while (!inflight_.empty() && inflight_.front().last <= match_index_) inflight_.pop_front();
  if (state_ == State::kProbe && match_index_ < probed_) return;
  if (state_ == State::kSnapshot && match_index_ < log_base) return;
  transfer_.reset();
  state_ = State::kReplicate;
  probe_unanswered_ = false;
  probed_ = Index();
}

void Progress::Conflicted(const Conflict& conflict, const Log& log) {
  if (state_ == State::kSnapshot) return;  // rejections are normal until the snapshot is installed
  // Never probe below what the peer has acknowledged, because resending those entries would hide a
  // rollback of its disk.
  const Index had = std::max(match_index_, acknowledged_.index);
  const bool late = conflict.prev_index <= had || conflict.prev_index >= next_index_;
  if (late) return;
  Index next = conflict.first_index;
  if (conflict.term) {
    // If the leader's log also contains the follower's conflicting term, the logs may match up to
    // the end of that term.
    const Index last = log.LastAtMost(conflict.term);
    if (last && log.TermAt(last) == conflict.term) next = last.Next();
  }
  Probe(std::clamp(next, had.Next(), conflict.prev_index));
}

bool Progress::ProvesRollback(const Conflict& conflict, uint64_t round) const {
  const Index lacks = FirstLacking(conflict);
  return lacks && lacks <= acknowledged_.index && round > acknowledged_round_;
}

void Progress::ForgetMatch() {
  acknowledged_ = {};
  match_index_ = Index();
}

void Progress::MarkRolledBack(LogPosition lost, uint64_t last_round) {
  TM_ASSERT(lost.index);
  lost_entry_ = acknowledged_ = lost;
  is_sent_rollback_ = true;
  rollback_round_ = last_round;
  match_index_ = Index();
  state_ = State::kProbe;
  probe_unanswered_ = false;
  probed_ = Index();
  inflight_.clear();
  transfer_.reset();
  receiver_watch_.reset();
}

void Progress::Remember(const FormerPeer& former, uint64_t last_round) {
  acknowledged_ = former.acknowledged;
  acknowledged_round_ = former.acknowledged_round;
  if (former.lost_entry) MarkRolledBack(*former.lost_entry, last_round);
}

bool Progress::Recover(const Appended& appended, uint64_t round, uint64_t last_round) {
  TM_ASSERT(is_sent_rollback_);
  if (round <= rollback_round_ || appended.match_index < lost_entry_->index) return false;
  is_sent_rollback_ = false;
  acknowledged_round_ = last_round;
  return true;
}

void Progress::Probe(Index next) {
  TM_ASSERT(next > match_index_);
  state_ = State::kProbe;
  probe_unanswered_ = probe_is_open_ = false;
  probed_ = Index();
  next_index_ = next;
  inflight_.clear();
}

void Progress::SnapshotWritten(Time now) {
  TM_ASSERT(transfer_);
  if (!receiver_watch_) receiver_watch_.emplace(now);
  receiver_watch_->Wrote(now, transfer_->written());
}

void Progress::EntriesAcknowledged(Time now, const Log& log, Index log_base, uint64_t kept) {
  // Nothing to track if the peer is not catching up, is receiving a snapshot, or needs another one.
  if (!receiver_watch_ || transfer_ || match_index_ < log_base) return;
  if (match_index_ < log.base().index) {
    return receiver_watch_->LacksEntries(now, log.last_index().value() - match_index_.value());
  }
  const uint64_t lacking = log.BytesAfter(match_index_);
  if (lacking <= kept) return receiver_watch_.reset();
  receiver_watch_->Lacks(now, lacking);
}

void Progress::BeginTransfer(Snapshot snapshot) {
  TM_ASSERT(snapshot.last_included.index > match_index_);
  state_ = State::kSnapshot;
  probe_unanswered_ = false;
  probed_ = Index();
  inflight_.clear();
  transfer_.emplace(std::move(snapshot));
  if (receiver_watch_) receiver_watch_->BeginAgain();
}

void Progress::AwaitSnapshot() {
  state_ = State::kSnapshot;
  inflight_.clear();
  transfer_.reset();
  receiver_watch_.reset();
}

// Returns the first index that the peer is known to lack. If `conflict.term` is set, `first_index`
// only says where that term begins in the peer's log, so the result is `prev_index`.
Index FirstLacking(const Conflict& conflict) {
  return conflict.term ? conflict.prev_index : std::min(conflict.prev_index, conflict.first_index);
}

}  // namespace tidemark::raft
