// The log in memory: all entries after its base, and the configurations among them. The
// entries up to the base are committed. A snapshot replaces them (§7), or they are only on disk.
#ifndef TIDEMARK_NODE_RAFT_LOG_H_
#define TIDEMARK_NODE_RAFT_LOG_H_

#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>
#include <vector>

#include "node/raft/term_hashes.h"
#include "node/raft/types.h"

namespace tidemark::raft {

class Log {
 public:
  Log() = default;
  // `entries` have the indexes after base.index, and terms that never decrease, beginning with
  // base.term. `configuration` is the latest one up to the base. It may be a later one if `entries`
  // contain that one, too. `hashes` are those up to the base, at least.
  explicit Log(std::vector<EntryRef> entries, LogPosition base = {},
               std::optional<Configuration> configuration = {}, TermHashes hashes = {});

  // Whether there is no history: no entries, and no snapshot that replaces any.
  bool empty() const { return entries_.empty() && !base_.index; }
  // Zeros if the log is complete from its beginning.
  const LogPosition& base() const { return base_; }
  Index first_index() const { return base_.index.Next(); }
  Index last_index() const { return last_.index; }
  // The position of the last entry, which may be the base; zeros if there is none.
  const LogPosition& last() const { return last_; }
  // Requires base().index <= index <= last_index(). Returns zero for index zero.
  Term TermAt(Index index) const;
  // Requires index <= last_index(). It may be before the base; the term is zero if it is not known.
  LogPosition PositionAt(Index index) const {
    return {index < base_.index ? hashes_.TermAt(index) : TermAt(index), index};
  }
  // Requires first_index() <= index <= last_index().
  const EntryRef& At(Index index) const;

  // Returns whether the log has an entry with this index and term, at its base or after it. Every
  // log matches position zero.
  bool Matches(LogPosition position) const;
  // The same, and the history up to there is not known to differ from the one with `hash`.
  bool Holds(LogPosition position, HistoryHash hash) const {
    return Matches(position) && !Differ(HashAt(position.index), hash);
  }
  // Requires index <= last_index(). It may be before the base.
  HistoryHash HashAt(Index index) const { return hashes_.At(index); }
  RecentTerms RecentTermsAt(Index index) const { return hashes_.RecentAt(index); }
  // Returns the first index after the base that has the same term as `index`. For the base, returns
  // the base.
  Index FirstOfTermAt(Index index) const;
  // Returns the last index, from the base on, whose term is at most `term`; zero if there is none.
  Index LastAtMost(Term term) const;

  // `entry` must have the next index.
  void Append(EntryRef entry);
  // Deletes the entry at `index`, which is after the base, and all entries after it.
  void TruncateFrom(Index index);
  // Makes `index` the base. Requires base().index <= index <= last_index().
  void CompactTo(Index index);
  // Deletes everything. The log continues after `base`.
  void ResetTo(LogPosition base, Configuration configuration, TermHashes hashes = {});

  // The configuration in force: the latest one in the log or at its base, committed or not
  // (dissertation §4.1). Null if there is none yet.
  const Configuration* configuration() const {
    if (latest_ != nullptr) return &latest_->configuration;
    return base_configuration_ ? &*base_configuration_ : nullptr;
  }
  // Identifies it: the position of its entry, or that of the base if it comes from there.
  LogPosition configured_at() const;
  // Its index; zero if it is at the base or before.
  Index configuration_index() const {
    return configurations_.empty() ? Index() : configurations_.back();
  }
  // The latest one up to `index`, or null. Below the base: the one at the base, which is the oldest
  // that is known.
  const Configuration* ConfigurationAt(Index index) const;

  // The sum of the SizeBytes of all entries, and of those after `index`.
  uint64_t bytes() const { return BytesAfter(base_.index); }
  uint64_t BytesAfter(Index index) const { return EndAt(last_index()) - EndAt(index); }
  // Returns the last index that has at least `bytes` bytes of entries after it; the base if there
  // are fewer in all.
  Index LastWithBytesAfter(uint64_t bytes) const;

 private:
  friend struct StateView;  // raft.h

  struct Stored {
    EntryRef entry;
    Term term;           // the entry's, so that one need not look there
    uint64_t end_bytes;  // the sum of all entries up to this one, counted from a former base
  };
  // A std::deque finds an element by a shift only if the size is a power of two.
  static_assert(sizeof(Stored) == 32);

  void FindLatestConfiguration();
  size_t Slot(Index index) const { return index.value() - base_.index.value() - 1; }
  const Entry& Get(Index index) const { return *entries_[Slot(index)].entry; }
  uint64_t EndAt(Index index) const;

  LogPosition base_;
  LogPosition last_;
  uint64_t base_end_bytes_ = 0;
  std::optional<Configuration> base_configuration_;
  std::deque<Stored> entries_;         // a deque, since the log is truncated at both ends
  std::vector<Index> configurations_;  // their indexes, in ascending order
  // The last of them. Null if there is none, so that the one at the base is in force.
  const ConfigurationEntry* latest_ = nullptr;
  TermHashes hashes_;
};

}  // namespace tidemark::raft

#endif  // TIDEMARK_NODE_RAFT_LOG_H_
