// The outcomes of one writer's commands, by seq. Each is kept until the writer says that it has
// received the answer, or until there is no more room.
#ifndef TIDEMARK_NODE_KV_WRITERS_OUTCOMES_H_
#define TIDEMARK_NODE_KV_WRITERS_OUTCOMES_H_

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>

#include "protocol/command.h"

namespace tidemark::kv {

class KeptReads;
class Slice;

// The bytes counted for each stored write outcome, excluding its strings. All nodes must arrive at
// the same total, so this is a fixed number: sizeof differs between standard libraries.
inline constexpr size_t kOutcomeBytes = 160;

// Roughly the memory that `outcome` takes. The result decides which outcomes are dropped, so it
// must be the same on every node, whichever compiler and library built it.
size_t OutcomeBytes(const protocol::Outcome& outcome);

class Outcomes {
 public:
  struct Kept {
    protocol::Outcome outcome;
    // HashOperation of the command's operation. nullopt: the outcome applies to any operation
    // (Cancelled).
    std::optional<uint64_t> operation_hash;
    uint64_t hash = 0;  // of all the above, and of the seq
  };

  Outcomes() = default;
  // A copy-on-write fork of `base`, which must outlive it and must not change.
  explicit Outcomes(const Outcomes* base);

  // Whether the outcome of `seq` is no longer known, if there was one. Such a command must never be
  // executed (again).
  bool Dropped(uint64_t seq) const { return last_dropped_.has_value() && seq <= *last_dropped_; }
  // Returns nullptr if no outcome is kept for `seq`.
  const Kept* Find(uint64_t seq) const;
  // REQUIRES: size() > 0.
  uint64_t lowest_seq() const { return Lowest()->first; }
  // Returns the lowest sequence number that would remain after dropping the `count` lowest
  // outcomes. Takes O(count) time. REQUIRES: count < size(), and this object is not a copy-on-write
  // fork.
  uint64_t LowestSeqAfter(size_t count) const;
  // Calls visit(kept) for each outcome that DropUpTo(seq) would drop.
  template <typename Visit>
  void ForEachUpTo(uint64_t seq, const Visit& visit) const;

  // REQUIRES: `seq` has not been dropped, and no outcome is kept for it.
  void Add(uint64_t seq, std::optional<uint64_t> operation_hash, const protocol::Outcome& outcome);
  // Drops the lowest seq that is kept, and all seqs below it. REQUIRES: size() > 0.
  void DropLowest();
  void DropBelow(uint64_t seq) {
    if (!AllDroppedBelow(seq)) DropUpTo(seq - 1);
  }
  bool AllDroppedBelow(uint64_t seq) const { return seq == 0 || Dropped(seq - 1); }
  // Drops `seq` and all seqs below it.
  void DropUpTo(uint64_t seq);
  const std::optional<uint64_t>& last_dropped() const { return last_dropped_; }

  // Prepares for a copy of the outcomes as of log index `frozen`: of those, the ones that are
  // dropped from now on are set aside until NextParts has copied them. KeepDropped(0) deletes what
  // is set aside, and ends this.
  void KeepDropped(protocol::LogIndex frozen);
  // How far a copy has come.
  struct Progress {
    size_t left = 0;               // how many outcomes are still to be copied
    std::optional<uint64_t> last;  // the seq that was copied last
  };
  // Adds the next outcomes as of `frozen` to `slice`, with what their transactions have read
  // according to `reads`. Returns true when there are no more.
  bool NextParts(protocol::LogIndex frozen, Progress* progress, KeptReads* reads, Slice* slice);

  size_t size() const { return size_; }
  size_t bytes() const { return bytes_; }
  // Depends only on what is kept and up to where seqs have been dropped.
  uint64_t Hash(uint64_t seed) const;

 private:
  using Map = std::map<uint64_t, Kept>;

  // Base's lowest outcome that has not been dropped here. REQUIRES: this is a fork.
  Map::const_iterator LowestOfBase() const;
  Map::const_iterator Lowest() const;
  // Drops the first outcome of own_.
  void EraseLowestOwn();
  // Subtracts a dropped outcome from the sums.
  void Uncount(const Kept& kept);

  const Outcomes* base_ = nullptr;
  Map own_;  // what was added here; a seq is never both here and in base
  // All seqs up to this one have been dropped. (The lowest seq not dropped would not do: there is
  // none once the highest seq has been dropped.)
  std::optional<uint64_t> last_dropped_;
  // Sums over what is kept, base's outcomes included:
  size_t size_ = 0;
  size_t bytes_ = 0;
  uint64_t sum_ = 0;  // of `Kept::hash`

  protocol::LogIndex frozen_ = 0;  // 0: nothing is set aside
  Map aside_;  // dropped, but still to be copied; all seqs are lower than those in own_
};

template <typename Visit>
void Outcomes::ForEachUpTo(uint64_t seq, const Visit& visit) const {
  const auto visit_all = [&](Map::const_iterator at, const Map& all) {
    for (; at != all.end() && at->first <= seq; ++at) visit(at->second);
  };
  if (base_ != nullptr) visit_all(LowestOfBase(), base_->own_);
  visit_all(own_.begin(), own_);
}

}  // namespace tidemark::kv

#endif  // TIDEMARK_NODE_KV_WRITERS_OUTCOMES_H_
