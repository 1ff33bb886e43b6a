// A bounded set of writers (nodes or clients that number their writes), keyed by the log index of
// their registration. When it is full, the oldest writer is evicted.
#ifndef TIDEMARK_NODE_KV_WRITERS_WRITER_SET_H_
#define TIDEMARK_NODE_KV_WRITERS_WRITER_SET_H_

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "node/kv/snapshot/state_part.h"
#include "node/kv/writers/outcome_table.h"
#include "node/kv/writers/txn_read_results.h"
#include "protocol/command.h"

namespace tidemark::kv {

class SnapshotSlice;

// How many stored write results each client keeps when memory is short: those of its newest 1,024
// writes, plus one for the transaction that frees the rest (see outcome_eviction.h).
inline constexpr size_t kMinOutcomesPerClient = 1'024 + 1;

struct Writer {
  size_t evictable_outcomes() const {
    return outcomes.size() > kMinOutcomesPerClient ? outcomes.size() - kMinOutcomesPerClient : 0;
  }

  // The command that registered this node or client for deduplicated writes. For a client, only
  // `secret` is set.
  protocol::RegisterWriter registration;
  uint64_t registration_hash = 0;  // the hash of `registration` and its log index
  bool is_closed = false;
  OutcomeTable outcomes;

  // The values of a Writer's mutable fields when the current snapshot began. They are saved just
  // before the first change.
  struct SnapshotState {
    bool is_closed = false;
    std::optional<uint64_t> last_dropped_seq;
    size_t outcome_count = 0;
  };
  std::optional<SnapshotState> saved_for_snapshot;
  SnapshotState StateAtSnapshot() const {
    return saved_for_snapshot.value_or(
        SnapshotState{is_closed, outcomes.last_dropped_seq(), outcomes.size()});
  }
};

class WriterSet {
 public:
  struct Limits {
    size_t max_writers = 1;
    size_t max_outcomes_per_writer = 1;
    size_t max_bytes = 1;  // the size limit for all stored results together
  };

  explicit WriterSet(const Limits& limits);
  // A copy-on-write fork of `base`, which must outlive it and must not change.
  explicit WriterSet(const WriterSet* base);

  // Registers a writer under log index `index`, which must be higher than those of all earlier
  // writers.
  void Register(protocol::LogIndex index, const protocol::RegisterWriter& registration);
  // Marks the writer at `index` as closed, so that no more of its writes are executed. REQUIRES:
  // the writer exists.
  void Close(protocol::LogIndex index);

  // Returns nullptr if the writer was evicted or never registered.
  const Writer* Find(protocol::LogIndex index) const;
  // Calls visit(index, writer) for each writer, in ascending order of log index.
  template <typename Visit>
  void ForEach(const Visit& visit) const;

  // Returns the stored result or a refusal for `command`, or nullopt if it may be executed. See
  // WriterRegistry::Deduplicate.
  std::optional<protocol::Outcome> Deduplicate(protocol::LogIndex index,
                                               const protocol::Command& command,
                                               uint64_t operation_hash);
  // Returns the full result for a retry of `operation`, including a transaction's read values if
  // they are still stored.
  protocol::Outcome OutcomeForRetry(const OutcomeTable::StoredOutcome& stored,
                                    const protocol::Operation& operation) const;
  // Estimates the size of OutcomeForRetry's result, for a command of `command_bytes`.
  size_t EstimateResultBytes(const OutcomeTable::StoredOutcome& stored, size_t command_bytes) const;
  // Whether the values read by the transaction at `index` are still stored.
  bool HasTxnReads(protocol::LogIndex index) const { return txn_reads_.Find(index) != nullptr; }
  // Stores `outcome` as the result of write `name`, evicting older results if necessary. Does
  // nothing if the writer was evicted or the sequence number was dropped. If `operation_hash` is
  // nullopt, the outcome applies to any operation.
  void StoreOutcome(const protocol::WriteName& name, std::optional<uint64_t> operation_hash,
                    const protocol::Outcome& outcome);
  // Drops the oldest stored read values of transactions until the rest take at most `max_bytes`.
  void TrimTxnReads(size_t max_bytes) {
    while (txn_reads_.bytes() > max_bytes) txn_reads_.DropOldest();
  }

  // Begins a snapshot of the writers as of `snapshot_index`, the last applied log index.
  // EndSnapshot ends it, complete or not. REQUIRES: this is not a copy-on-write fork.
  void BeginSnapshot(protocol::LogIndex snapshot_index);
  // Adds the snapshot's next parts to `slice`, and returns true when there are no more. `is_client`
  // says whether this set holds clients' writers.
  bool NextSnapshotParts(bool is_client, SnapshotSlice* slice);
  void EndSnapshot();

  // These load one part of a snapshot. REQUIRES: the parts come in snapshot order, only Restore has
  // been called before, and no limit is exceeded.
  void Restore(const WriterPart& part);
  void Restore(protocol::LogIndex index, const OutcomePart& part);

  const Limits& limits() const { return limits_; }
  size_t size() const { return size_; }
  size_t outcome_count() const { return outcome_count_; }
  // The number of stored write results that may be dropped when memory is short: those beyond
  // kMinOutcomesPerClient per writer.
  size_t evictable_outcomes() const { return evictable_outcomes_; }
  size_t bytes() const { return outcome_bytes_ + txn_reads_.bytes(); }  // the size of all outcomes
  // The part of bytes() taken by the values that transactions have read.
  size_t txn_read_bytes() const { return txn_reads_.bytes(); }
  // Hashes the writers, their stored outcomes and their dropped sequence numbers. O(1).
  uint64_t Hash(uint64_t seed) const;

 private:
  using WritersByIndex = std::map<protocol::LogIndex, Writer>;

  struct SnapshotProgress {
    protocol::LogIndex index = 0;
    // The snapshot has fully copied all writers up to this log index.
    protocol::LogIndex last_copied_writer = 0;
    // The writer whose copying has begun, and how far its outcomes have been copied.
    protocol::LogIndex current_writer = 0;
    OutcomeTable::SnapshotCursor outcome_cursor;
    // Writers that were evicted after the snapshot began, and that the snapshot still needs. Their
    // indexes are below those in writers_.
    WritersByIndex evicted_writers;
    std::vector<protocol::LogIndex> modified_writers;
  };

  // Returns the writer at `index` for modification, or nullptr. A copy-on-write fork first creates
  // its own overlay of the base's writer.
  Writer* FindMutable(protocol::LogIndex index);
  Writer* CopyFromBase(protocol::LogIndex index);
  // Saves the state of `writer` for the snapshot in progress. Call this before changing the writer.
  void SaveForSnapshot(protocol::LogIndex index, Writer* writer);
  bool IsNeededBySnapshot(protocol::LogIndex index) const;
  // Returns the first writer that the snapshot has not copied completely, or nullptr.
  WritersByIndex::value_type* NextWriterToSnapshot();
  void MarkSnapshotted(protocol::LogIndex index);

  // AddToTotals adds `writer` to the set's totals (counts, size and hash), and SubtractFromTotals
  // subtracts it. Subtract `writer` before changing it, and add it afterwards.
  void AddToTotals(const Writer& writer);
  void SubtractFromTotals(const Writer& writer);

  void DropOutcomesBelow(uint64_t seq, Writer* writer);
  // Drops the writer's lowest outcome. The caller must call SubtractFromTotals before, and
  // AddToTotals after.
  void DropLowestOutcome(Writer* writer);
  // Drops the read values of the writer's transactions up to `seq`, but keeps their outcomes.
  void DropTxnReadsUpTo(const Writer& writer, uint64_t seq);

  // Returns the base's oldest writer that this copy-on-write fork has not evicted. REQUIRES: this
  // is a fork.
  WritersByIndex::const_iterator OldestOfBase() const {
    return base_->writers_.upper_bound(last_evicted_index_);
  }
  protocol::LogIndex OldestIndex() const;
  void EvictOldestWriter();
  // Evicts stored results until they fit in max_bytes, starting with the values that transactions
  // have read. `active_writer` is the id of the node or client whose result was just stored.
  void EvictToByteLimit(protocol::LogIndex active_writer);

  const WriterSet* base_ = nullptr;
  WritersByIndex writers_;  // in a fork, overrides the base's writer with the same index
  protocol::LogIndex last_evicted_index_ = 0;
  // Totals over all writers, including the base's in a copy-on-write fork:
  size_t size_ = 0;
  size_t outcome_count_ = 0;
  size_t evictable_outcomes_ = 0;
  size_t outcome_bytes_ = 0;
  uint64_t hash_sum_ = 0;  // the sum of the writers' hashes
  TxnReadResults txn_reads_;
  Limits limits_;
  std::optional<SnapshotProgress> snapshot_;
};

template <typename Visit>
void WriterSet::ForEach(const Visit& visit) const {
  auto it = writers_.begin();
  if (base_ != nullptr) {
    // Visit the base's writers first, because those registered in this copy-on-write fork have
    // higher indexes.
    for (auto base_it = OldestOfBase(); base_it != base_->writers_.end(); ++base_it) {
      const bool is_overridden = it != writers_.end() && it->first == base_it->first;
      visit(base_it->first, is_overridden ? it->second : base_it->second);
      if (is_overridden) ++it;
    }
  }
  for (; it != writers_.end(); ++it) visit(it->first, it->second);
}

}  // namespace tidemark::kv

#endif  // TIDEMARK_NODE_KV_WRITERS_WRITER_SET_H_
