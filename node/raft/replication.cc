// The follower: appends the leader's entries (§5.3).
#include <algorithm>
#include <cstddef>
#include <optional>
#include <utility>
#include <variant>
#include <vector>

#include "common/base/assert.h"
#include "node/raft/raft.h"

namespace tidemark::raft {

// Handles what all messages of a leader have in common. Their term must not be older than this
// node's. Returns false if the sender cannot be the leader.
bool Raft::AcceptLeader(Time now, const Header& header, Term term) {
  if (term > hard_state_.term) AdoptTerm(now, term);
  if (leads()) {
    Report(RefusedSecondLeader{header.from.id, term});
    return false;
  }
  // The leader has already won, so a vote for it has no effect now. But it is written with the
  // term: a disk that forgets the vote forgets the term, too.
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
    // A leader knows what is committed only once an entry of its own term is (§8).
    const bool leader_knows = log_.Matches({append.term, commit_index_});
    was_up_to_date_ = leader_knows && commit_index_ >= append.commit_index && !IsRemovalCommitted();
  }
  Reply(header, AppendReply{hard_state_.term, EchoOf(append), Appended{*match}});
}

// If this node has an entry with the same index, term and hash, its log is equal to the leader's up
// to there (Log Matching). If not, the entry may still be on its way.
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
  // There is no entry at index 0, so the peer is wrong about its term.
  if (!prev.index) return {prev.index, Term(), Index(1)};
  TM_ASSERT(prev.index >= log_.base().index);
  // If the term has happened twice, this log has none of the leader's entries of it.
  const Term term = log_.Matches(prev) ? Term() : log_.TermAt(prev.index);
  return {prev.index, term, log_.FirstOfTermAt(prev.index)};
}

// The log up to the base is committed, so the leader has the same (Leader Completeness). If a
// message begins before the base, only the entries after the base matter, and the hash of the
// others.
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
// existing entry and all that follow it. Append any new entries not already in the log." Entries
// are deleted only then, because a late message must not delete what came after it. Returns up to
// where the log equals the leader's. This is before the end of the message if the disk has no room
// for all entries. Returns nullopt if an entry was refused.
std::optional<Index> Raft::AppendNewEntries(const Header& header, AppendEntries& append) {
  LogPosition at = append.prev;
  HistoryHash hash = append.prev_hash;
  for (EntryRef& entry : append.entries) {
    hash = HashAfter(hash, at.term, *entry);
    at = entry->at;
    if (RefusesEntry(header, *entry, hash)) return std::nullopt;
    if (log_.Holds(at, hash)) continue;
    if (!HasRoomToAccept(*entry)) return at.index.Prev();
    if (at.index <= log_.last_index()) TruncateFrom(at.index);
    AppendToLog(std::move(entry));
  }
  return at.index;
}

// An entry cannot differ from this node's if that is committed or has the same term and hash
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

// Every leader has what is committed here (figure 3, Leader Completeness).
bool Raft::ContradictsCommitted(const LogPosition& theirs, HistoryHash hash) const {
  if (!theirs.index) return false;
  if (theirs.index > commit_index_) {
    // All entries of a term have the same hash.
    return theirs.term == log_.TermAt(commit_index_) && Differ(hash, log_.HashAt(commit_index_));
  }
  return Differ(hash, log_.HashAt(theirs.index)) ||
         (theirs.index >= log_.base().index && !log_.Matches(theirs));
}

// Returns whether a log that ends at `last` is known to have other entries than are committed here.
bool Raft::DiffersInCommitted(Index last, const RecentTerms& theirs) const {
  const Index common = std::min(last, commit_index_);
  return Differ(HashIn(theirs.terms, common), log_.HashAt(common));
}

// It is not known which of the two is right. This node's state may be one that no cluster ever had.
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
  // The message must be about this incarnation, which has acknowledged something in that term. The
  // log need not name it: that was rolled back too.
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

// The right disk is back: it has everything that this node acknowledged to this leader.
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
  room_.Use(RoomFor(*entry));
  log_.Append(std::move(entry));
  log_changed_ = true;
}

void Raft::CommitUpTo(Index index) {
  TM_ASSERT(index <= log_.last_index());
  commit_index_ = std::max(commit_index_, index);
}

}  // namespace tidemark::raft
