// Stores the values that transactions have read, so that a retry gets the same reply. These values
// can be large, so they are evicted before other stored results. A retry then learns that the
// transaction ran, but not what it read.
#ifndef TIDEMARK_NODE_KV_WRITERS_TXN_READ_RESULTS_H_
#define TIDEMARK_NODE_KV_WRITERS_TXN_READ_RESULTS_H_

#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <vector>

#include "protocol/command.h"

namespace tidemark::kv {

// Whether any of a transaction's `ops` returns a value.
bool HasReadOp(const std::vector<protocol::TxnOp>& ops);

class TxnReadResults {
 public:
  TxnReadResults() = default;
  // A copy-on-write fork of `base`, which must outlive it and must not change.
  explicit TxnReadResults(const TxnReadResults* base);

  // Returns what the caller should store to answer retries. For an executed transaction, keeps the
  // values that it read in this object, and returns the placeholder ReadsForgotten. Returns other
  // outcomes unchanged. REQUIRES: no other transaction was executed at this index.
  protocol::Outcome StoreReads(const protocol::Outcome& outcome);
  // Returns the outcome of the transaction at `index`, or nullptr if none is kept here.
  const protocol::Outcome* Find(protocol::LogIndex index) const;
  // Drops the stored read values of the transaction at `index`, if there are any.
  void Drop(protocol::LogIndex index);
  // REQUIRES: !empty().
  void DropOldest();

  // Begins a snapshot as of log index `snapshot_index`. Outcomes dropped from now on are retained
  // until TakeForSnapshot has returned them, or until EndSnapshot.
  void BeginSnapshot(protocol::LogIndex snapshot_index);
  void EndSnapshot();
  // Returns the outcome to write to the snapshot for `stored`, a result of StoreReads. It includes
  // the transaction's read values if they were still stored at BeginSnapshot. Call this once per
  // outcome.
  protocol::Outcome TakeForSnapshot(const protocol::Outcome& stored);

  bool empty() const { return size_ == 0; }
  size_t bytes() const { return bytes_; }
  // A hash of the stored outcomes, independent of the order in which they were added and dropped.
  uint64_t hash() const { return hash_sum_; }

 private:
  struct StoredReads {
    protocol::Outcome outcome;
    size_t read_bytes = 0;  // the extra size of storing the read values
    uint64_t hash = 0;
    uint32_t last_snapshot_number = 0;  // the number of the last snapshot that included this entry
  };
  using ReadsByIndex = std::map<protocol::LogIndex, StoredReads>;

  // In a copy-on-write fork, returns the base's entry at `index`, or nullptr if there is none or
  // the fork has dropped it.
  const StoredReads* FindInBase(protocol::LogIndex index) const;
  void RemoveOwnEntry(ReadsByIndex::iterator it);
  // Subtracts a dropped entry from the total count, size and hash.
  void SubtractFromTotals(const StoredReads& entry);

  const TxnReadResults* base_ = nullptr;
  ReadsByIndex entries_;  // this object's entries; in a fork, their indexes exceed the base's
  // A copy-on-write fork has dropped its base's entries up to this index, and also those in
  // `base_dropped_indexes_`.
  protocol::LogIndex base_dropped_up_to_ = 0;
  std::set<protocol::LogIndex> base_dropped_indexes_;
  // Totals over all stored entries, including the base's in a copy-on-write fork:
  size_t size_ = 0;
  size_t bytes_ = 0;
  uint64_t hash_sum_ = 0;  // the sum of the entries' hashes

  uint32_t snapshot_number_ = 0;           // the number of snapshots begun
  protocol::LogIndex snapshot_index_ = 0;  // log index of the snapshot in progress, or 0
  ReadsByIndex pinned_by_snapshot_;  // dropped entries that the snapshot in progress still needs
};

}  // namespace tidemark::kv

#endif  // TIDEMARK_NODE_KV_WRITERS_TXN_READ_RESULTS_H_
