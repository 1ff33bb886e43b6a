// What transactions have read. A retry gets the answer of the first time, so these texts are kept
// beside the outcomes. They can be long, so when there is no more room, they are dropped first: the
// outcome then says that the transaction was executed, but not what it has read.
#ifndef TIDEMARK_NODE_KV_WRITERS_KEPT_READS_H_
#define TIDEMARK_NODE_KV_WRITERS_KEPT_READS_H_

#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <vector>

#include "protocol/command.h"

namespace tidemark::kv {

// Whether a transaction of these operations reads something.
bool HasRead(const std::vector<protocol::TxnOp>& ops);

class KeptReads {
 public:
  KeptReads() = default;
  // A copy-on-write fork of `base`, which must outlive it and must not change.
  explicit KeptReads(const KeptReads* base);

  // Returns what the writer should keep for `outcome`. That is ReadsForgotten for a transaction,
  // whose own outcome is kept here if it has read something. REQUIRES: no other transaction was
  // executed at this index.
  protocol::Outcome Keep(const protocol::Outcome& outcome);
  // Returns the outcome of the transaction at `index`, or nullptr if none is kept here.
  const protocol::Outcome* Find(protocol::LogIndex index) const;
  // Does nothing if nothing is kept for `index`.
  void Drop(protocol::LogIndex index);
  // REQUIRES: !empty().
  void DropOldest();

  // Prepares for a copy of the outcomes as of log index `frozen`: those that are dropped from now
  // on are set aside until InCopy has returned them. EndCopy deletes what is still set aside.
  void BeginCopy(protocol::LogIndex frozen);
  void EndCopy();
  // Returns `kept`, which Keep has returned, as it belongs into the copy: with what the transaction
  // has read, if that was known when the copy began. Call this once for each outcome.
  protocol::Outcome InCopy(const protocol::Outcome& kept);

  bool empty() const { return size_ == 0; }
  size_t bytes() const { return bytes_; }
  // Depends only on what is kept.
  uint64_t hash() const { return sum_; }

 private:
  struct Entry {
    protocol::Outcome outcome;
    size_t bytes = 0;  // in addition to those of the writer's own outcome
    uint64_t hash = 0;
    uint32_t copied_in = 0;  // the number of the last copy that has received it
  };
  using Map = std::map<protocol::LogIndex, Entry>;

  // Base's entry at `index`, or nullptr if there is none or it was dropped here.
  const Entry* Below(protocol::LogIndex index) const;
  void Remove(Map::iterator own);
  // Subtracts a dropped entry from the sums.
  void Uncount(const Entry& entry);

  const KeptReads* base_ = nullptr;
  Map own_;  // what was added here; all indexes are higher than those in base
  // Base's entries that were dropped here: all up to the first, and the others.
  protocol::LogIndex dropped_up_to_ = 0;
  std::set<protocol::LogIndex> dropped_;
  // Sums over what is kept, base's included:
  size_t size_ = 0;
  size_t bytes_ = 0;
  uint64_t sum_ = 0;  // of the hashes

  uint32_t copies_ = 0;            // how many were begun
  protocol::LogIndex frozen_ = 0;  // 0: there is no copy
  Map aside_;                      // dropped, but still to be copied
};

}  // namespace tidemark::kv

#endif  // TIDEMARK_NODE_KV_WRITERS_KEPT_READS_H_
