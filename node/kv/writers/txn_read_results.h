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
bool HasRead(const std::vector<protocol::TxnOp>& ops);

class KeptReads {
 public:
  KeptReads() = default;
  // A copy-on-write fork of `base`, which must outlive it and must not change.
  explicit KeptReads(const KeptReads* base);

  // Returns what the caller should store to answer retries. For an executed transaction, keeps the
  // values that it read in this object, and returns the placeholder ReadsForgotten. Returns other
  // outcomes unchanged. REQUIRES: no other transaction was executed at this index.
  protocol::Outcome Keep(const protocol::Outcome& outcome);
  // Returns the outcome of the transaction at `index`, or nullptr if none is kept here.
  const protocol::Outcome* Find(protocol::LogIndex index) const;
  // Drops the stored read values of the transaction at `index`, if there are any.
  void Drop(protocol::LogIndex index);
  // REQUIRES: !empty().
  void DropOldest();

  // Begins a snapshot as of log index `frozen`. Outcomes dropped from now on are retained until
  // InCopy has returned them, or until EndCopy.
  void BeginCopy(protocol::LogIndex frozen);
  void EndCopy();
  // Returns the outcome to write to the snapshot for `kept`, a result of Keep. It includes the
  // transaction's read values if they were still stored at BeginCopy. Call this once per outcome.
  protocol::Outcome InCopy(const protocol::Outcome& kept);

  bool empty() const { return size_ == 0; }
  size_t bytes() const { return bytes_; }
  // A hash of the stored outcomes, independent of the order in which they were added and dropped.
  uint64_t hash() const { return sum_; }

 private:
  struct Entry {
    protocol::Outcome outcome;
    size_t bytes = 0;  // the extra size of storing the read values
    uint64_t hash = 0;
    uint32_t copied_in = 0;  // the number of the last snapshot that included this entry
  };
  using Map = std::map<protocol::LogIndex, Entry>;

  // In a copy-on-write fork, returns the base's entry at `index`, or nullptr if there is none or
  // the fork has dropped it.
  const Entry* Below(protocol::LogIndex index) const;
  void Remove(Map::iterator own);
  // Subtracts a dropped entry from the total count, size and hash.
  void Uncount(const Entry& entry);

  const KeptReads* base_ = nullptr;
  Map own_;  // this object's entries; in a fork, their indexes exceed the base's
  // A copy-on-write fork has dropped its base's entries up to this index, and also those in
  // `dropped_`.
  protocol::LogIndex dropped_up_to_ = 0;
  std::set<protocol::LogIndex> dropped_;
  // Totals over all stored entries, including the base's in a copy-on-write fork:
  size_t size_ = 0;
  size_t bytes_ = 0;
  uint64_t sum_ = 0;  // the sum of the entries' hashes

  uint32_t copies_ = 0;            // the number of snapshots begun
  protocol::LogIndex frozen_ = 0;  // log index of the snapshot in progress, or 0
  Map aside_;                      // dropped entries that the snapshot in progress still needs
};

}  // namespace tidemark::kv

#endif  // TIDEMARK_NODE_KV_WRITERS_TXN_READ_RESULTS_H_
