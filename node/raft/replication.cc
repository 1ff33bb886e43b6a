// The follower's code for appending the leader's entries (§5.3).
#include <algorithm>
#include <cstddef>
#include <optional>
#include <utility>
#include <variant>
#include <vector>

#include "common/base/assert.h"
#include "node/raft/raft.h"

namespace tidemark::raft {

// Does what is common to all messages from a leader: adopts its term and follows it. `term` must
// not be older than this node's. Returns false if the sender cannot be the leader.
bool Raft::AcceptLeader(Time now, const Header& header, Term term) {
  if (term > hard_state_.term) AdoptTerm(now, term);
  if (is_leader()) {
    ReportEvent(RefusedSecondLeader{header.from.id, term});
    return false;
  }
  // Record a vote for the leader, although it has already won, so that this node votes for no other
  // in this term. Vote and term are stored together, so a disk cannot lose just the vote.
  if (hard_state_.voted_for.id.empty()) SetHardState({hard_state_.term, header.from});
  FollowLeader(now, header.from.id);
  return true;
}

void Raft::HandleAppendEntries(Time now, const Header& header, AppendEntries& append) {
  // "Reply false if term < currentTerm."
  if (append.term < hard_state_.term) {
    SendDurableReply(header, NewerTerm{hard_state_.term});
    return;
  }
  if (!AcceptLeader(now, header, append.term)) return;
  if (options_.fast_reads) leader_boot_id_ = append.boot_id;
  SkipCompactedEntries(&append);
  const bool is_compacted = append.prev.index < log_.base().index;
  if (ContradictsCommitted(append.prev, append.prev_hash)) {
    return OnCommitContradicted(header.from.id, append.prev.index);
  }
  // "Reply false if log doesn't contain an entry at prevLogIndex whose term matches prevLogTerm."
  if (!is_compacted && !log_.MatchesWithHash(append.prev, append.prev_hash)) {
    SendDurableReply(header,
                     AppendReply{hard_state_.term, EchoOf(append), ConflictAt(append.prev)});
    return;
  }
  const std::optional<Index> match_index = AppendNewEntries(header, append);
  if (!match_index) return;
  // "If leaderCommit > commitIndex, set commitIndex = min(leaderCommit, index of last new entry)."
  CommitUpTo(std::min(append.commit_index, *match_index));
  if (!was_up_to_date_) {
    // A leader's commit index is complete only once an entry of its own term is committed (§8).
    const bool is_leader_commit_current = log_.Matches({append.term, commit_index_});
    was_up_to_date_ =
        is_leader_commit_current && commit_index_ >= append.commit_index && !IsRemovalCommitted();
  }
  SendDurableReply(header,
                   AppendReply{hard_state_.term, EchoOf(append), AppendAccepted{*match_index}});
}

// Commits up to the entry that the notice names, if this node has an entry with the same index,
// term and hash (Log Matching). Otherwise commits nothing: the entry may still be in flight.
void Raft::HandleCommitNotice(Time now, const Header& header, const CommitNotice& notice) {
  if (notice.term < hard_state_.term) {
    SendDurableReply(header, NewerTerm{hard_state_.term});
    return;
  }
  if (!AcceptLeader(now, header, notice.term)) return;
  const LogPosition committed_entry = notice.committed_entry;
  const HistoryHash hash = notice.committed_hash;
  if (ContradictsCommitted(committed_entry, hash)) {
    return OnCommitContradicted(header.from.id, committed_entry.index);
  }
  if (committed_entry.index > log_.base().index && log_.MatchesWithHash(committed_entry, hash)) {
    CommitUpTo(committed_entry.index);
  }
}

AppendConflict Raft::ConflictAt(LogPosition prev) const {
  if (prev.index > log_.last_index()) return {prev.index, Term(), log_.last_index().Next()};
  // There is no entry at index 0, so the leader's `prev` term is wrong.
  if (!prev.index) return {prev.index, Term(), Index(1)};
  TM_ASSERT(prev.index >= log_.base().index);
  // If the term matches but the history hash does not, two leaders have used the same term number.
  // Report no term then, because this log has none of the current leader's entries of that term.
  const Term term = log_.Matches(prev) ? Term() : log_.TermAt(prev.index);
  return {prev.index, term, log_.FirstIndexOfTermAt(prev.index)};
}

// Removes the entries up to the log's base from `append`, and advances its `prev` and `prev_hash`.
// Those entries are committed, so the leader has the same (Leader Completeness).
void Raft::SkipCompactedEntries(AppendEntries* append) const {
  const Index base = log_.base().index;
  if (append->prev.index >= base || append->entries.empty()) return;
  const size_t skip_count = std::min<size_t>(base.value() - append->prev.index.value(),  //
                                             append->entries.size());
  const auto first_kept = append->entries.begin() + static_cast<std::ptrdiff_t>(skip_count);
  for (auto skipped = append->entries.begin(); skipped != first_kept; ++skipped) {
    append->prev_hash = HashAfter(append->prev_hash, append->prev.term, **skipped);
    append->prev = (*skipped)->position;
  }
  append->entries.erase(append->entries.begin(), first_kept);
}

// "If an existing entry conflicts with a new one (same index but different terms), delete the
// existing entry and all that follow it. Append any new entries not already in the log." Deleting
// only on a conflict keeps a late message from removing newer entries.
//
// Returns the last index known to match the leader's log, or nullopt if an entry was refused. With
// a full disk, only some entries may be appended.
std::optional<Index> Raft::AppendNewEntries(const Header& header, AppendEntries& append) {
  LogPosition position = append.prev;
  HistoryHash hash = append.prev_hash;
  for (EntryRef& entry : append.entries) {
    hash = HashAfter(hash, position.term, *entry);
    position = entry->position;
    if (RefuseIfEntryDiffers(header, *entry, hash)) return std::nullopt;
    if (log_.MatchesWithHash(position, hash)) continue;
    if (!HasSpaceToAccept(*entry)) return position.index.Prev();
    if (position.index <= log_.last_index()) TruncateFrom(position.index);
    AppendToLog(std::move(entry));
  }
  return position.index;
}

// Returns whether `entry` must be refused because it differs from this node's entry at that index.
// A difference is an error if this node's entry is committed, or has the same term and history hash
// (figure 3, Log Matching).
bool Raft::RefuseIfEntryDiffers(const Header& header, const Entry& entry, HistoryHash hash) {
  const LogPosition& position = entry.position;
  if (ContradictsCommitted(position, hash)) {
    OnCommitContradicted(header.from.id, position.index);
    return true;
  }
  const bool has_entry = position.index > log_.base().index && log_.MatchesWithHash(position, hash);
  if (!has_entry || *log_.At(position.index) == entry) return false;
  if (position.index <= commit_index_) {
    OnCommitContradicted(header.from.id, position.index);
  } else if (std::exchange(last_refused_entry_, position) != position) {
    ReportEvent(RefusedConflictingEntry{header.from.id, position});
  }
  return true;
}

// Returns whether a leader's entry conflicts with this node's committed log, which every leader
// must have (figure 3, Leader Completeness).
bool Raft::ContradictsCommitted(const LogPosition& position, HistoryHash hash) const {
  if (!position.index) return false;
  if (position.index > commit_index_) {
    // All entries of one term have the same history hash, so a later entry of the last committed
    // term can be compared too.
    return position.term == log_.TermAt(commit_index_) &&
           HashesDiffer(hash, log_.HashAt(commit_index_));
  }
  return HashesDiffer(hash, log_.HashAt(position.index)) ||
         (position.index >= log_.base().index && !log_.Matches(position));
}

// Returns whether another node's log, which ends at `their_last_index`, is known to differ from
// this node's committed entries.
bool Raft::DiffersFromCommittedLog(Index their_last_index, const RecentTerms& their_terms) const {
  const Index common_index = std::min(their_last_index, commit_index_);
  return HashesDiffer(HashAtIndex(their_terms.terms, common_index), log_.HashAt(common_index));
}

// Reports, once, that a leader contradicts this node's committed log. It is unknown which of the
// two is right, and this node's state may be one that no cluster ever had.
void Raft::OnCommitContradicted(const NodeId& leader, Index index) {
  if (std::exchange(was_commit_contradicted_, true)) return;
  ready_.contradicted_index = std::min(index, commit_index_);
  ReportEvent(CommittedEntryContradicted{leader, *ready_.contradicted_index});
}

void Raft::HandleRollbackNotice(Time now, const Header& header, const RollbackNotice& rollback) {
  if (rollback.term < hard_state_.term) {
    SendDurableReply(header, NewerTerm{hard_state_.term});
    return;
  }
  // Ignore a RollbackNotice message that names no entry or is for another incarnation. Membership
  // is not checked, because a rolled-back log may not list this node.
  if (header.to != self() || !rollback.lost_entry.index) return;
  if (!AcceptLeader(now, header, rollback.term)) return;
  const LogPosition& lost_position = rollback.lost_entry;
  const bool has_entry = lost_position.index <= log_.base().index || log_.Matches(lost_position);
  if (has_entry && !HashesDiffer(log_.HashAt(lost_position.index), rollback.lost_hash)) {
    return RefuteRollback(header, rollback);
  }
  ReportEvent(
      DiskRolledBack{header.from.id, rollback.term, rollback.lost_entry, log_.last_position()});
  MarkRolledBack(now, rollback.lost_entry);
}

// Tells the leader that this node has the entry that the leader considers lost in a disk rollback.
// This happens when the up-to-date disk is put back.
void Raft::RefuteRollback(const Header& header, const RollbackNotice& rollback) {
  if (std::exchange(rollback_refuted_term_, rollback.term) != rollback.term) {
    ReportEvent(RollbackRefuted{header.from.id, rollback.lost_entry});
  }
  SendDurableReply(header, AppendReply{hard_state_.term, EchoOf(rollback),
                                       AppendAccepted{rollback.lost_entry.index}});
}

void Raft::TruncateFrom(Index index) {
  TM_ASSERT(index > commit_index_);
  log_.TruncateFrom(index);
  durable_index_ = std::min(durable_index_, log_.last_index());
  for (UnpersistedBatch& batch : unpersisted_batches_) {
    batch.last_index = std::min(batch.last_index, log_.last_index());
  }
}

void Raft::AppendToLog(EntryRef entry) {
  ready_.records.emplace_back(entry);
  free_space_.RecordAppend(DiskBytes(*entry));
  log_.Append(std::move(entry));
  has_log_changed_ = true;
}

void Raft::CommitUpTo(Index index) {
  TM_ASSERT(index <= log_.last_index());
  commit_index_ = std::max(commit_index_, index);
}

}  // namespace tidemark::raft
