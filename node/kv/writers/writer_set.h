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

class Slice;

// How many stored write results each client keeps when memory is short: those of its newest 1,024
// writes, plus one for the transaction that frees the rest (see outcome_eviction.h).
inline constexpr size_t kOutcomesLeftByGuard = 1'024 + 1;

struct Writer {
  size_t surplus() const {
    return outcomes.size() > kOutcomesLeftByGuard ? outcomes.size() - kOutcomesLeftByGuard : 0;
  }

  // The command that registered this node or client for deduplicated writes. For a client, only the
  // secret (`bits`) is set.
  protocol::OpenWriter opened_as;
  uint64_t opened_hash = 0;  // the hash of `opened_as` and its log index
  bool closed = false;
  Outcomes outcomes;

  // The values of a Writer's mutable fields when the current snapshot began. They are saved just
  // before the first change.
  struct Frozen {
    bool closed = false;
    std::optional<uint64_t> last_dropped;
    size_t outcomes = 0;
  };
  std::optional<Frozen> frozen;
  Frozen Then() const {
    return frozen.value_or(Frozen{closed, outcomes.last_dropped(), outcomes.size()});
  }
};

class WriterSet {
 public:
  struct Limits {
    size_t max_writers = 1;
    size_t max_outcomes = 1;  // the most stored results per writer
    size_t max_bytes = 1;     // the size limit for all stored results together
  };

  explicit WriterSet(const Limits& limits);
  // A copy-on-write fork of `base`, which must outlive it and must not change.
  explicit WriterSet(const WriterSet* base);

  // Registers a writer under log index `index`, which must be higher than those of all earlier
  // writers.
  void Open(protocol::LogIndex index, const protocol::OpenWriter& opened_as);
  // Marks the writer at `index` as closed, so that no more of its writes are executed. REQUIRES:
  // the writer exists.
  void Close(protocol::LogIndex index);

  // Returns nullptr if the writer was evicted or never registered.
  const Writer* Find(protocol::LogIndex index) const;
  // Calls visit(index, writer) for each writer, in ascending order of log index.
  template <typename Visit>
  void ForEach(const Visit& visit) const;

  // Returns the stored result or a refusal for `command`, or nullopt if it may be executed. See
  // Writers::Lookup.
  std::optional<protocol::Outcome> Lookup(protocol::LogIndex index,
                                          const protocol::Command& command,
                                          uint64_t operation_hash);
  // Returns the full result for a retry of `operation`, including a transaction's read values if
  // they are still stored.
  protocol::Outcome OutcomeFor(const Outcomes::Kept& kept,
                               const protocol::Operation& operation) const;
  // Estimates the size of OutcomeFor's result, for a command of `command_bytes` bytes.
  size_t ResultBytes(const Outcomes::Kept& kept, size_t command_bytes) const;
  // Whether the values read by the transaction at `index` are still stored.
  bool KeepsReadsOf(protocol::LogIndex index) const { return reads_.Find(index) != nullptr; }
  // Stores `outcome` as the result of write `name`, evicting older results if necessary. Does
  // nothing if the writer was evicted or the sequence number was dropped. If `operation_hash` is
  // nullopt, the outcome applies to any operation.
  void Remember(const protocol::WriteName& name, std::optional<uint64_t> operation_hash,
                const protocol::Outcome& outcome);
  // Drops the oldest stored read values of transactions until the rest take at most `bytes`.
  void DropReadsBeyond(size_t bytes) {
    while (reads_.bytes() > bytes) reads_.DropOldest();
  }

  // Begins a snapshot of the writers as of `frozen`, the last applied log index. EndCopy ends it,
  // complete or not. REQUIRES: this is not a copy-on-write fork.
  void BeginCopy(protocol::LogIndex frozen);
  // Adds the snapshot's next parts to `slice`, and returns true when there are no more. `client`
  // says whether this set holds clients' writers.
  bool NextParts(bool client, Slice* slice);
  void EndCopy();

  // These load one part of a snapshot. REQUIRES: the parts come in snapshot order, only Restore has
  // been called before, and no limit is exceeded.
  void Restore(const WriterPart& part);
  void Restore(protocol::LogIndex index, const OutcomePart& part);

  const Limits& limits() const { return limits_; }
  size_t size() const { return size_; }
  size_t outcomes() const { return outcomes_; }
  // The number of stored write results that may be dropped when memory is short: those beyond
  // kOutcomesLeftByGuard per writer.
  size_t surplus() const { return surplus_; }
  size_t bytes() const { return bytes_ + reads_.bytes(); }  // the size of all outcomes
  // The part of bytes() taken by the values that transactions have read.
  size_t read_bytes() const { return reads_.bytes(); }
  // Hashes the writers, their stored outcomes and their dropped sequence numbers. O(1).
  uint64_t Hash(uint64_t seed) const;

 private:
  using Map = std::map<protocol::LogIndex, Writer>;

  struct Copy {
    protocol::LogIndex frozen = 0;
    protocol::LogIndex done = 0;  // The snapshot has fully copied all writers up to this log index.
    // The writer whose copying has begun, and how far its outcomes have been copied.
    protocol::LogIndex begun = 0;
    Outcomes::Progress progress;
    // Writers that were evicted after the snapshot began, and that the snapshot still needs. Their
    // indexes are below those in own_.
    Map forgotten;
    std::vector<protocol::LogIndex> changed;
  };

  // Returns the writer at `index` for modification, or nullptr. A copy-on-write fork first creates
  // its own overlay of the base's writer.
  Writer* Change(protocol::LogIndex index);
  Writer* Overlay(protocol::LogIndex index);
  // Saves the state of `writer` for the snapshot in progress. Call this before changing the writer.
  void Freeze(protocol::LogIndex index, Writer* writer);
  bool ToBeCopied(protocol::LogIndex index) const;
  // Returns the first writer that the snapshot has not copied completely, or nullptr.
  Map::value_type* NextToCopy();
  void Copied(protocol::LogIndex index);

  // Count adds `writer` to the set's totals (counts, size and hash), and Uncount subtracts it. Call
  // Uncount before changing `writer`, and Count afterwards.
  void Count(const Writer& writer);
  void Uncount(const Writer& writer);

  void DropBelow(uint64_t seq, Writer* writer);
  // Drops the writer's lowest outcome. The caller must Uncount the writer before, and Count it
  // after.
  void DropLowest(Writer* writer);
  // Drops the read values of the writer's transactions up to `seq`, but keeps their outcomes.
  void DropReads(const Writer& writer, uint64_t seq);

  // Returns the base's oldest writer that this copy-on-write fork has not evicted. REQUIRES: this
  // is a fork.
  Map::const_iterator OldestOfBase() const { return base_->own_.upper_bound(last_forgotten_); }
  protocol::LogIndex Oldest() const;
  void ForgetOldest();
  // Evicts stored results until they fit in max_bytes, starting with the values that transactions
  // have read. `used` is the id of the node or client whose result was just stored.
  void MakeRoom(protocol::LogIndex used);

  const WriterSet* base_ = nullptr;
  Map own_;  // in a fork, overrides the base's writer with the same index
  protocol::LogIndex last_forgotten_ = 0;
  // Totals over all writers, including the base's in a copy-on-write fork:
  size_t size_ = 0;
  size_t outcomes_ = 0;
  size_t surplus_ = 0;
  size_t bytes_ = 0;
  uint64_t sum_ = 0;  // the sum of the writers' hashes
  KeptReads reads_;
  Limits limits_;
  std::optional<Copy> copy_;
};

template <typename Visit>
void WriterSet::ForEach(const Visit& visit) const {
  auto own = own_.begin();
  if (base_ != nullptr) {
    // Visit the base's writers first, because those registered in this copy-on-write fork have
    // higher indexes.
    for (auto below = OldestOfBase(); below != base_->own_.end(); ++below) {
      const bool hidden = own != own_.end() && own->first == below->first;
      visit(below->first, hidden ? own->second : below->second);
      if (hidden) ++own;
    }
  }
  for (; own != own_.end(); ++own) visit(own->first, own->second);
}

}  // namespace tidemark::kv

#endif  // TIDEMARK_NODE_KV_WRITERS_WRITER_SET_H_
