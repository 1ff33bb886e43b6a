// The stored results of one writer (a node or client that numbers its writes), by sequence number.
// Each result stays until the writer acknowledges the reply, or until it is evicted.
#ifndef TIDEMARK_NODE_KV_WRITERS_OUTCOME_TABLE_H_
#define TIDEMARK_NODE_KV_WRITERS_OUTCOME_TABLE_H_

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>

#include "protocol/command.h"

namespace tidemark::kv {

class TxnReadResults;
class SnapshotSlice;

// The bytes counted for each stored write outcome, excluding its strings. All nodes must arrive at
// the same total, so this is a fixed number: sizeof differs between standard libraries.
inline constexpr size_t kOutcomeOverheadBytes = 160;

// Returns roughly the memory that `outcome` takes. This decides which outcomes are dropped, so it
// must be the same on every node, whichever compiler and library built it.
size_t OutcomeBytes(const protocol::Outcome& outcome);

class OutcomeTable {
 public:
  struct StoredOutcome {
    protocol::Outcome outcome;
    // The hash of the command's operation, to detect a reused write id. nullopt for a cancelled
    // write, which matches any operation.
    std::optional<uint64_t> operation_hash;
    uint64_t hash = 0;  // the hash of this outcome, its operation and its sequence number
  };

  OutcomeTable() = default;
  // A copy-on-write fork of `base`, which must outlive it and must not change.
  explicit OutcomeTable(const OutcomeTable* base);

  // Whether `seq` is in the range whose results were discarded. A command with such a sequence
  // number must not be executed.
  bool IsDropped(uint64_t seq) const {
    return last_dropped_seq_.has_value() && seq <= *last_dropped_seq_;
  }
  // Returns nullptr if no outcome is stored for `seq`.
  const StoredOutcome* Find(uint64_t seq) const;
  // REQUIRES: size() > 0.
  uint64_t lowest_seq() const { return Lowest()->first; }
  // Returns the lowest sequence number that would remain after dropping the `count` lowest
  // outcomes. Takes O(count) time. REQUIRES: count < size(), and this object is not a copy-on-write
  // fork.
  uint64_t LowestSeqAfterDropping(size_t count) const;
  // Calls visit(entry) for each outcome that DropUpTo(seq) would drop.
  template <typename Visit>
  void ForEachUpTo(uint64_t seq, const Visit& visit) const;

  // REQUIRES: `seq` has not been dropped, and no outcome is stored for it.
  void Add(uint64_t seq, std::optional<uint64_t> operation_hash, const protocol::Outcome& outcome);
  // Drops the lowest stored outcome, and marks all lower sequence numbers as dropped. REQUIRES:
  // size() > 0.
  void DropLowest();
  void DropBelow(uint64_t seq) {
    if (!AllDroppedBelow(seq)) DropUpTo(seq - 1);
  }
  bool AllDroppedBelow(uint64_t seq) const { return seq == 0 || IsDropped(seq - 1); }
  // Marks all sequence numbers up to and including `seq` as dropped, and discards their outcomes.
  void DropUpTo(uint64_t seq);
  const std::optional<uint64_t>& last_dropped_seq() const { return last_dropped_seq_; }

  // Begins a snapshot as of log index `snapshot_index`. Outcomes that the snapshot needs are
  // retained, even if dropped, until NextSnapshotParts has copied them. PinForSnapshot(0) ends this
  // and frees them.
  void PinForSnapshot(protocol::LogIndex snapshot_index);
  // The progress of a snapshot through these outcomes.
  struct SnapshotCursor {
    size_t remaining_count = 0;  // how many outcomes are still to be copied
    std::optional<uint64_t> last_copied_seq;
  };
  // Adds the next outcomes as of log index `snapshot_index` to `slice`, including their
  // transactions' read values from `reads`. Returns true when there are no more.
  bool NextSnapshotParts(protocol::LogIndex snapshot_index, SnapshotCursor* cursor,
                         TxnReadResults* reads, SnapshotSlice* slice);

  size_t size() const { return size_; }
  size_t bytes() const { return bytes_; }
  // Hashes the stored outcomes and last_dropped_seq().
  uint64_t Hash(uint64_t seed) const;

 private:
  using OutcomesBySeq = std::map<uint64_t, StoredOutcome>;

  // Returns the base's lowest outcome that this copy-on-write fork has not dropped. REQUIRES: this
  // is a fork.
  OutcomesBySeq::const_iterator LowestOfBase() const;
  OutcomesBySeq::const_iterator Lowest() const;
  // Erases the lowest outcome in entries_, or pins it if the snapshot in progress needs it.
  void EraseLowestOwnEntry();
  // Subtracts a dropped outcome from the total count, size and hash.
  void SubtractFromTotals(const StoredOutcome& entry);

  const OutcomeTable* base_ = nullptr;
  OutcomesBySeq entries_;  // this object's outcomes; in a fork, disjoint from the base's
  // The results of all sequence numbers up to this one were dropped. (Storing the first number not
  // dropped could overflow.)
  std::optional<uint64_t> last_dropped_seq_;
  // Totals over all stored outcomes, including the base's in a copy-on-write fork:
  size_t size_ = 0;
  size_t bytes_ = 0;
  uint64_t hash_sum_ = 0;  // the sum of `StoredOutcome::hash`

  protocol::LogIndex snapshot_index_ = 0;  // log index of the snapshot in progress, or 0
  // Dropped outcomes that the snapshot still needs. Their sequence numbers are below those in
  // entries_.
  OutcomesBySeq pinned_by_snapshot_;
};

template <typename Visit>
void OutcomeTable::ForEachUpTo(uint64_t seq, const Visit& visit) const {
  const auto visit_all = [&](OutcomesBySeq::const_iterator it, const OutcomesBySeq& entries) {
    for (; it != entries.end() && it->first <= seq; ++it) visit(it->second);
  };
  if (base_ != nullptr) visit_all(LowestOfBase(), base_->entries_);
  visit_all(entries_.begin(), entries_);
}

}  // namespace tidemark::kv

#endif  // TIDEMARK_NODE_KV_WRITERS_OUTCOME_TABLE_H_
