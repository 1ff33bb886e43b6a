// The leader's code for reading entries that are no longer in memory from its disk, for peers that
// lack them (docs/internals/consensus.md, a log that has left memory).
#include <algorithm>
#include <variant>

#include "node/raft/raft.h"

namespace tidemark::raft {
namespace {

// Returns whether `entries` is not empty, and has the same indexes and terms as the entries that
// follow `prev` in `log`.
bool ContinuesLog(const Log& log, Index prev, absl::Span<const EntryRef> entries) {
  for (const EntryRef& entry : entries) {
    prev = prev.Next();
    if (prev > log.last_index() || entry->at != log.PositionAt(prev)) return false;
  }
  return !entries.empty();
}

}  // namespace

// Returns the entry at `index`, or null if it does not exist or must first be read from disk.
const EntryRef* Raft::FindEntry(Progress* peer, Index index) const {
  if (index > log_.last_index()) return nullptr;
  return index > log_.base().index ? &log_.At(index) : peer->cursor().Find(index);
}

// Starts a disk read if the peer is responsive and needs entries that are only on disk. Each peer
// buffers one batch; the next is read while the last messages of the current one are in flight.
void Raft::ReadLogFor(Progress* peer) {
  LogCursor& cursor = peer->cursor();
  const Index next = peer->next_index();
  const bool wanted = next > SendableBase() && next <= log_.base().index;
  if (wanted && cursor.Find(next) != nullptr) return;
  if (!cursor.entries.empty()) cursor.entries = std::vector<EntryRef>();
  if (!wanted || cursor.reading || peer->is_sent_rollback() || !Answers(*peer)) return;
  cursor.reading = LogRead{log_.PositionAt(next.Prev())};
  ready_.log_reads.push_back(*cursor.reading);
  if (peer->receiver_watch() == nullptr) peer->RestartWatch(LastHeartbeat());
}

bool Raft::EntriesRead(const LogRead& read, absl::Span<const EntryRef> entries) {
  if (!leads()) return true;
  bool failed = false;
  for (Progress& peer : std::get<Leader>(role_).peers) {
    LogCursor& cursor = peer.cursor();
    if (cursor.reading != read) continue;
    cursor.reading.reset();
    if (read.prev.index < SendableBase()) continue;  // the disk may have dropped these entries
    if (ContinuesLog(log_, read.prev.index, entries)) {
      cursor.entries.assign(entries.begin(), entries.end());
    } else {
      failed = log_unreadable_ = true;
    }
  }
  return !failed;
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
  const Index needed =
      ReadsDisk() && knows_terms ? std::min(snapshot_index(), HeldByThoseCatchingUp()) : base;
  readable_base_ = std::max(readable_base_, std::min(base, needed));
  if (!log_unreadable_) return;
  log_unreadable_ = leads() && std::ranges::any_of(peers(), [&](const Progress& peer) {
                      return peer.match_index() < base && Answers(peer);
                    });
}

}  // namespace tidemark::raft
