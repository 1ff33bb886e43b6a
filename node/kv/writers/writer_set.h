// A bounded set of writers, by the index where each was opened. When there is no more room, the
// writer with the lowest index is forgotten first.
#ifndef TIDEMARK_NODE_KV_WRITERS_WRITER_SET_H_
#define TIDEMARK_NODE_KV_WRITERS_WRITER_SET_H_

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "node/kv/snapshot/state_part.h"
#include "node/kv/writers/kept_reads.h"
#include "node/kv/writers/outcomes.h"
#include "protocol/command.h"

namespace tidemark::kv {

class Slice;

// When memory is short, the memory guard drops stored write outcomes, but leaves each client this
// many. They are the outcomes of the client's newest 1,024 writes, and of the transaction that the
// guard itself sends (see surplus.h).
inline constexpr size_t kOutcomesLeftByGuard = 1'024 + 1;

struct Writer {
  size_t surplus() const {
    return outcomes.size() > kOutcomesLeftByGuard ? outcomes.size() - kOutcomesLeftByGuard : 0;
  }

  protocol::OpenWriter opened_as;  // for a client's writer: only `bits` is set
  uint64_t opened_hash = 0;        // of that, and of the writer's index
  bool closed = false;
  Outcomes outcomes;

  // While a copy is made: the mutable state above as it was when the copy began. Not set if nothing
  // has changed since.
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
    size_t max_outcomes = 1;  // of each writer
    size_t max_bytes = 1;     // of all outcomes
  };

  explicit WriterSet(const Limits& limits);
  // A copy-on-write fork of `base`, which must outlive it and must not change.
  explicit WriterSet(const WriterSet* base);

  // REQUIRES: `index` is higher than those of all earlier writers.
  void Open(protocol::LogIndex index, const protocol::OpenWriter& opened_as);
  // REQUIRES: there is a writer at `index`.
  void Close(protocol::LogIndex index);

  // Returns nullptr if the writer was forgotten or never opened.
  const Writer* Find(protocol::LogIndex index) const;
  // Calls visit(index, writer) for each writer, in the order of the indexes.
  template <typename Visit>
  void ForEach(const Visit& visit) const;

  // Works as Writers::Lookup does.
  std::optional<protocol::Outcome> Lookup(protocol::LogIndex index,
                                          const protocol::Command& command,
                                          uint64_t operation_hash);
  // Returns the outcome that a writer of this set has kept for `operation`, with what a transaction
  // has read if that is still known.
  protocol::Outcome OutcomeFor(const Outcomes::Kept& kept,
                               const protocol::Operation& operation) const;
  // Returns the size of that, if the command takes `command_bytes`.
  size_t ResultBytes(const Outcomes::Kept& kept, size_t command_bytes) const;
  // Whether what the transaction at `index` has read is still known.
  bool KeepsReadsOf(protocol::LogIndex index) const { return reads_.Find(index) != nullptr; }
  // Keeps `outcome`, and drops older ones if there is no room. Does nothing if the writer has been
  // forgotten or the seq dropped. `operation_hash` nullopt: the outcome applies to any operation
  // under `name`.
  void Remember(const protocol::WriteName& name, std::optional<uint64_t> operation_hash,
                const protocol::Outcome& outcome);
  // Drops the oldest reads until they take at most `bytes`.
  void DropReadsBeyond(size_t bytes) {
    while (reads_.bytes() > bytes) reads_.DropOldest();
  }

  // Begins a copy of the current writers, as StateMachine::BeginCopy does. EndCopy ends it,
  // complete or not. `frozen` is the last applied log index. REQUIRES: this is not a fork.
  void BeginCopy(protocol::LogIndex frozen);
  // `client` says whether the writers belong to clients. Returns true when there are no more parts.
  bool NextParts(bool client, Slice* slice);
  void EndCopy();

  // Add the writers and outcomes of a copy. REQUIRES: they come in the copy's order, nothing but
  // Restore has been called before, and no limit is exceeded.
  void Restore(const WriterPart& part);
  void Restore(protocol::LogIndex index, const OutcomePart& part);

  const Limits& limits() const { return limits_; }
  size_t size() const { return size_; }
  size_t outcomes() const { return outcomes_; }
  // The number of stored write outcomes that the memory guard may drop. Each writer contributes the
  // outcomes that it has beyond kOutcomesLeftByGuard.
  size_t surplus() const { return surplus_; }
  size_t bytes() const { return bytes_ + reads_.bytes(); }  // of the outcomes
  size_t read_bytes() const { return reads_.bytes(); }      // the part of that which reads take
  // Depends only on what is kept and what has been dropped. O(1).
  uint64_t Hash(uint64_t seed) const;

 private:
  using Map = std::map<protocol::LogIndex, Writer>;

  struct Copy {
    protocol::LogIndex frozen = 0;
    protocol::LogIndex done =
        0;  // all writers up to this index have been copied with all their outcomes
    // The writer whose copying has begun, and how far its outcomes have been copied.
    protocol::LogIndex begun = 0;
    Outcomes::Progress progress;
    // since the copy began, still to be copied; all indexes are lower than those in own_
    Map forgotten;
    std::vector<protocol::LogIndex> changed;
  };

  // The writer at `index`, for changing it; a writer of base's is overlaid first. nullptr as in
  // Find.
  Writer* Change(protocol::LogIndex index);
  Writer* Overlay(protocol::LogIndex index);
  // To be called before `writer` changes: keeps what the copy still needs.
  void Freeze(protocol::LogIndex index, Writer* writer);
  bool ToBeCopied(protocol::LogIndex index) const;
  // The first writer that has not been copied completely, or nullptr.
  Map::value_type* NextToCopy();
  void Copied(protocol::LogIndex index);

  // Add and subtract what `writer` contributes to the sums below. To change a writer: Uncount it,
  // change it, Count it again.
  void Count(const Writer& writer);
  void Uncount(const Writer& writer);

  void DropBelow(uint64_t seq, Writer* writer);
  // Leaves it to the caller to Uncount and Count the writer.
  void DropLowest(Writer* writer);
  // Drops what the writer's transactions up to `seq` have read, but not their outcomes.
  void DropReads(const Writer& writer, uint64_t seq);

  // Base's first writer that has not been forgotten here. REQUIRES: this is a fork.
  Map::const_iterator OldestOfBase() const { return base_->own_.upper_bound(last_forgotten_); }
  protocol::LogIndex Oldest() const;
  void ForgetOldest();
  // Drops reads, and then outcomes, until they fit again. `used` is the writer that has just
  // received one.
  void MakeRoom(protocol::LogIndex used);

  const WriterSet* base_ = nullptr;
  Map own_;  // hides a writer of base's with the same index
  protocol::LogIndex last_forgotten_ = 0;
  // Sums over all writers that are kept, base's included:
  size_t size_ = 0;
  size_t outcomes_ = 0;
  size_t surplus_ = 0;
  size_t bytes_ = 0;
  uint64_t sum_ = 0;  // of the writers' hashes
  KeptReads reads_;   // of the writers' transactions
  Limits limits_;
  std::optional<Copy> copy_;
};

template <typename Visit>
void WriterSet::ForEach(const Visit& visit) const {
  auto own = own_.begin();
  if (base_ != nullptr) {
    // Writers that were opened here have higher indexes than all of base's.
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
