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
  if (leads()) {
    Report(RefusedSecondLeader{header.from.id, term});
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
    Reply(header, NewerTerm{hard_state_.term});
    return;
  }
  if (!AcceptLeader(now, header, append.term)) return;
  if (options_.fast_reads) leader_boot_id_ = append.boot_id;
  SkipCompacted(&append);
  const bool compacted = append.prev.index < log_.base().index;
  if (ContradictsCommitted(append.prev, append.prev_hash)) {
    return HandleContradiction(header.from.id, append.prev.index);
  }
  // "Reply false if log doesn't contain an entry at prevLogIndex whose term matches prevLogTerm."
  if (!compacted && !log_.Holds(append.prev, append.prev_hash)) {
    Reply(header, AppendReply{hard_state_.term, EchoOf(append), ConflictAt(append.prev)});
    return;
  }
  const std::optional<Index> match = AppendNewEntries(header, append);
  if (!match) return;
  // "If leaderCommit > commitIndex, set commitIndex = min(leaderCommit, index of last new entry)."
  CommitUpTo(std::min(append.commit_index, *match));
  if (!was_up_to_date_) {
    // A leader's commit index is complete only once an entry of its own term is committed (§8).
    const bool leader_knows = log_.Matches({append.term, commit_index_});
    was_up_to_date_ = leader_knows && commit_index_ >= append.commit_index && !IsRemovalCommitted();
  }
  Reply(header, AppendReply{hard_state_.term, EchoOf(append), Appended{*match}});
}

// Commits up to the entry that the notice names, if this node has an entry with the same index,
// term and hash (Log Matching). Otherwise commits nothing: the entry may still be in flight.
void Raft::HandleCommitNotice(Time now, const Header& header, const CommitNotice& notice) {
  if (notice.term < hard_state_.term) {
    Reply(header, NewerTerm{hard_state_.term});
    return;
  }
  if (!AcceptLeader(now, header, notice.term)) return;
  const LogPosition committed = notice.committed;
  const HistoryHash hash = notice.committed_hash;
  if (ContradictsCommitted(committed, hash)) {
    return HandleContradiction(header.from.id, committed.index);
  }
  if (committed.index > log_.base().index && log_.Holds(committed, hash))
    CommitUpTo(committed.index);
}

Conflict Raft::ConflictAt(LogPosition prev) const {
  if (prev.index > log_.last_index()) return {prev.index, Term(), log_.last_index().Next()};
  // There is no entry at index 0, so the leader's `prev` term is wrong.
  if (!prev.index) return {prev.index, Term(), Index(1)};
  TM_ASSERT(prev.index >= log_.base().index);
  // If the term matches but the history hash does not, two leaders have used the same term number.
  // Report no term then, because this log has none of the current leader's entries of that term.
  const Term term = log_.Matches(prev) ? Term() : log_.TermAt(prev.index);
  return {prev.index, term, log_.FirstOfTermAt(prev.index)};
}

// Removes the entries up to the log's base from `append`, and advances its `prev` and `prev_hash`.
// Those entries are committed, so the leader has the same (Leader Completeness).
void Raft::SkipCompacted(AppendEntries* append) const {
  const Index base = log_.base().index;
  if (append->prev.index >= base || append->entries.empty()) return;
  const size_t before = std::min<size_t>(base.value() - append->prev.index.value(),  //
                                         append->entries.size());
  const auto end = append->entries.begin() + static_cast<std::ptrdiff_t>(before);
  for (auto skipped = append->entries.begin(); skipped != end; ++skipped) {
    append->prev_hash = HashAfter(append->prev_hash, append->prev.term, **skipped);
    append->prev = (*skipped)->at;
  }
  append->entries.erase(append->entries.begin(), end);
}

// "If an existing entry conflicts with a new one (same index but different terms), delete the
// existing entry and all that follow it. Append any new entries not already in the log." Deleting
// only on a conflict keeps a late message from removing newer entries.
//
// Returns the last index known to match the leader's log, or nullopt if an entry was refused. With
// a full disk, only some entries may be appended.
std::optional<Index> Raft::AppendNewEntries(const Header& header, AppendEntries& append) {
  LogPosition at = append.prev;
  HistoryHash hash = append.prev_hash;
  for (EntryRef& entry : append.entries) {
    hash = HashAfter(hash, at.term, *entry);
    at = entry->at;
    if (RefusesEntry(header, *entry, hash)) return std::nullopt;
    if (log_.Holds(at, hash)) continue;
    if (!HasSpaceToAccept(*entry)) return at.index.Prev();
    if (at.index <= log_.last_index()) TruncateFrom(at.index);
    AppendToLog(std::move(entry));
  }
  return at.index;
}

// Returns whether `entry` must be refused because it differs from this node's entry at that index.
// A difference is an error if this node's entry is committed, or has the same term and history hash
// (figure 3, Log Matching).
bool Raft::RefusesEntry(const Header& header, const Entry& entry, HistoryHash hash) {
  const LogPosition& at = entry.at;
  if (ContradictsCommitted(at, hash)) {
    HandleContradiction(header.from.id, at.index);
    return true;
  }
  const bool has_it = at.index > log_.base().index && log_.Holds(at, hash);
  if (!has_it || *log_.At(at.index) == entry) return false;
  if (at.index <= commit_index_) {
    HandleContradiction(header.from.id, at.index);
  } else if (std::exchange(refused_entry_, at) != at) {
    Report(RefusedOtherEntry{header.from.id, at});
  }
  return true;
}

// Returns whether a leader's entry conflicts with this node's committed log, which every leader
// must have (figure 3, Leader Completeness).
bool Raft::ContradictsCommitted(const LogPosition& theirs, HistoryHash hash) const {
  if (!theirs.index) return false;
  if (theirs.index > commit_index_) {
    // All entries of one term have the same history hash, so a later entry of the last committed
    // term can be compared too.
    return theirs.term == log_.TermAt(commit_index_) && Differ(hash, log_.HashAt(commit_index_));
  }
  return Differ(hash, log_.HashAt(theirs.index)) ||
         (theirs.index >= log_.base().index && !log_.Matches(theirs));
}

// Returns whether another node's log, which ends at `last`, is known to differ from this node's
// committed entries.
bool Raft::DiffersInCommitted(Index last, const RecentTerms& theirs) const {
  const Index common = std::min(last, commit_index_);
  return Differ(HashIn(theirs.terms, common), log_.HashAt(common));
}

// Reports, once, that a leader contradicts this node's committed log. It is unknown which of the
// two is right, and this node's state may be one that no cluster ever had.
void Raft::HandleContradiction(const NodeId& leader, Index index) {
  if (std::exchange(contradicted_, true)) return;
  ready_.contradicted = std::min(index, commit_index_);
  Report(CommittedEntryContradicted{leader, *ready_.contradicted});
}

void Raft::HandleRollback(Time now, const Header& header, const Rollback& rollback) {
  if (rollback.term < hard_state_.term) {
    Reply(header, NewerTerm{hard_state_.term});
    return;
  }
  // Ignore a Rollback message that names no entry or is for another incarnation. Membership is not
  // checked, because a rolled-back log may not list this node.
  if (header.to != self() || !rollback.lost.index) return;
  if (!AcceptLeader(now, header, rollback.term)) return;
  const LogPosition& lost = rollback.lost;
  const bool has_it = lost.index <= log_.base().index || log_.Matches(lost);
  if (has_it && !Differ(log_.HashAt(lost.index), rollback.lost_hash)) {
    return RefuteRollback(header, rollback);
  }
  Report(DiskRolledBack{header.from.id, rollback.term, rollback.lost, log_.last()});
  MarkRolledBack(now, rollback.lost);
}

// Tells the leader that this node has the entry that the leader considers lost in a disk rollback.
// This happens when the up-to-date disk is put back.
void Raft::RefuteRollback(const Header& header, const Rollback& rollback) {
  if (std::exchange(refuted_term_, rollback.term) != rollback.term) {
    Report(RollbackRefuted{header.from.id, rollback.lost});
  }
  Reply(header, AppendReply{hard_state_.term, EchoOf(rollback), Appended{rollback.lost.index}});
}

void Raft::TruncateFrom(Index index) {
  TM_ASSERT(index > commit_index_);
  log_.TruncateFrom(index);
  durable_index_ = std::min(durable_index_, log_.last_index());
  for (Unpersisted& step : unpersisted_) {
    step.last_index = std::min(step.last_index, log_.last_index());
  }
}

void Raft::AppendToLog(EntryRef entry) {
  ready_.records.emplace_back(entry);
  free_space_.Use(DiskBytes(*entry));
  log_.Append(std::move(entry));
  log_changed_ = true;
}

void Raft::CommitUpTo(Index index) {
  TM_ASSERT(index <= log_.last_index());
  commit_index_ = std::max(commit_index_, index);
}

}  // namespace tidemark::raft
