// The leader's code for reading entries that are no longer in memory from its disk, for peers that
// lack them (docs/internals/consensus.md, a log that has left memory).
#include <algorithm>
#include <variant>

#include "node/raft/raft.h"

namespace tidemark::raft {
namespace {

// Returns whether `entries` is not empty, and has the same indexes and terms as the entries that
// follow `prev` in `log`.
bool MatchesLogAfter(const Log& log, Index prev, std::span<const EntryRef> entries) {
  for (const EntryRef& entry : entries) {
    prev = prev.Next();
    if (prev > log.last_index() || entry->position != log.PositionAt(prev)) return false;
  }
  return !entries.empty();
}

}  // namespace

// Returns the entry at `index`, or null if it does not exist or must first be read from disk.
const EntryRef* Raft::FindEntry(Progress* peer, Index index) const {
  if (index > log_.last_index()) return nullptr;
  return index > log_.base().index ? &log_.At(index) : peer->log_cursor().Find(index);
}

// Starts a disk read if the peer is responsive and needs entries that are only on disk. Each peer
// buffers one batch; the next is read while the last messages of the current one are in flight.
void Raft::MaybeReadLogFor(Progress* peer) {
  LogCursor& cursor = peer->log_cursor();
  const Index next_index = peer->next_index();
  const bool needs_disk = next_index > SendableBase() && next_index <= log_.base().index;
  if (needs_disk && cursor.Find(next_index) != nullptr) return;
  if (!cursor.entries.empty()) cursor.entries = std::vector<EntryRef>();
  if (!needs_disk || cursor.pending_read || peer->needs_rollback_notice() || !IsResponsive(*peer)) {
    return;
  }
  cursor.pending_read = LogRead{log_.PositionAt(next_index.Prev())};
  ready_.log_reads.push_back(*cursor.pending_read);
  if (peer->catch_up_tracker() == nullptr) peer->RestartCatchUpTracker(LastHeartbeatTime());
}

bool Raft::OnEntriesRead(const LogRead& read, std::span<const EntryRef> entries) {
  if (!is_leader()) return true;
  bool has_failed = false;
  for (Progress& peer : std::get<Leader>(role_).peers) {
    LogCursor& cursor = peer.log_cursor();
    if (cursor.pending_read != read) continue;
    cursor.pending_read.reset();
    if (read.prev.index < SendableBase()) continue;  // the disk may have dropped these entries
    if (MatchesLogAfter(log_, read.prev.index, entries)) {
      cursor.entries.assign(entries.begin(), entries.end());
    } else {
      has_failed = is_log_unreadable_ = true;
    }
  }
  return !has_failed;
}

// Advances `readable_base_`, the index after which entries can be sent to peers. It never
// decreases, because the disk deletes the entries before it.
void Raft::AdvanceReadableBase() {
  if (!options_.log_on_disk) return;
  const Index base = log_.base().index;
  // A snapshot from an old release may not record its terms. Entries on disk cannot be sent then,
  // because AppendEntries needs the previous term.
  const bool knows_terms =
      !snapshot_ || log_.PositionAt(snapshot_index()) == snapshot_->last_included;
  const Index needed_base = CanReadLogFromDisk() && knows_terms
                                ? std::min(snapshot_index(), MinCatchingUpPeerIndex())
                                : base;
  readable_base_ = std::max(readable_base_, std::min(base, needed_base));
  if (!is_log_unreadable_) return;
  is_log_unreadable_ = is_leader() && std::ranges::any_of(peers(), [&](const Progress& peer) {
                         return peer.match_index() < base && IsResponsive(peer);
                       });
}

}  // namespace tidemark::raft
