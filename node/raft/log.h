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
  // `entries` must start at base.index + 1, and their terms must not decrease or be below
  // base.term. `configuration` is the latest one up to `base`, or a later one that `entries` also
  // contain. `hashes` must cover at least the terms up to `base`.
  explicit Log(std::vector<EntryRef> entries, LogPosition base = {},
               std::optional<Configuration> configuration = {}, TermHashes hashes = {});

  // Whether there is no history: no entries, and no snapshot that replaces any.
  bool empty() const { return entries_.empty() && !base_.index; }
  // Returns the position after which the log in memory begins; zeros if no entry was dropped.
  const LogPosition& base() const { return base_; }
  Index first_index() const { return base_.index.Next(); }
  Index last_index() const { return last_position_.index; }
  // Returns the position of the last entry, or base() if no entry is in memory.
  const LogPosition& last_position() const { return last_position_; }
  // Returns the term at `index`; zero for index zero. Requires base().index <= index <=
  // last_index().
  Term TermAt(Index index) const;
  // Returns the index and term of an entry, even one before the log's base. The term is zero if it
  // is unknown. Requires index <= last_index().
  LogPosition PositionAt(Index index) const {
    return {index < base_.index ? term_hashes_.TermAt(index) : TermAt(index), index};
  }
  // Returns the entry at `index`. Requires first_index() <= index <= last_index().
  const EntryRef& At(Index index) const;

  // Returns whether the log has an entry with this index and term, at its base or after it. Every
  // log matches position zero.
  bool Matches(LogPosition position) const;
  // Like Matches, but also returns false if the history hash at `position` is known to differ from
  // `hash`.
  bool MatchesWithHash(LogPosition position, HistoryHash hash) const {
    return Matches(position) && !HashesDiffer(HashAt(position.index), hash);
  }
  // Returns the history hash at `index`, which may be before the base. Requires index <=
  // last_index().
  HistoryHash HashAt(Index index) const { return term_hashes_.HashAt(index); }
  RecentTerms RecentTermsAt(Index index) const { return term_hashes_.RecentTermsAt(index); }
  // Returns the first in-memory index with the same term as `index`. If `index` is the log's base
  // (the last compacted entry), returns `index`.
  Index FirstIndexOfTermAt(Index index) const;
  // Returns the last index, from the base on, whose term is at most `term`; zero if there is none.
  Index LastIndexUpToTerm(Term term) const;

  // Appends `entry`, which must have the next index.
  void Append(EntryRef entry);
  // Deletes the entry at `index`, which is after the base, and all entries after it.
  void TruncateFrom(Index index);
  // Drops the entries up to `index`, which becomes the base. Requires base().index <= index <=
  // last_index().
  void CompactTo(Index index);
  // Deletes everything. The log continues after `base`.
  void ResetTo(LogPosition base, Configuration configuration, TermHashes hashes = {});

  // The configuration in force: the latest one in the log or at its base, committed or not
  // (dissertation §4.1). Null if there is none yet.
  const Configuration* configuration() const {
    if (latest_configuration_ != nullptr) return &latest_configuration_->configuration;
    return base_configuration_ ? &*base_configuration_ : nullptr;
  }
  // Returns the position of the current configuration's entry, or the base if that entry was
  // compacted.
  LogPosition configuration_position() const;
  // Returns the index of the current configuration's entry; zero if it is at or before the base.
  Index configuration_index() const {
    return configuration_indexes_.empty() ? Index() : configuration_indexes_.back();
  }
  // Returns the latest configuration up to `index`, or null. For an index before the base, returns
  // the configuration at the base, which is the oldest known.
  const Configuration* ConfigurationAt(Index index) const;

  // Return the sum of SizeBytes over all entries, and over the entries after `index`.
  uint64_t bytes() const { return BytesAfter(base_.index); }
  uint64_t BytesAfter(Index index) const {
    return CumulativeBytesAt(last_index()) - CumulativeBytesAt(index);
  }
  // Returns the last index that has at least `bytes` bytes of entries after it, or the base if the
  // whole log is smaller.
  Index LastIndexWithBytesAfter(uint64_t bytes) const;

 private:
  friend struct StateView;  // lets verification tools copy and compare nodes

  struct StoredEntry {
    EntryRef entry;
    Term term;                  // a copy of the entry's term, which saves a dereference
    uint64_t cumulative_bytes;  // the cumulative size of the entries up to this one
  };
  // A std::deque indexes with a shift, and not a division, only if the element size is a power of
  // two.
  static_assert(sizeof(StoredEntry) == 32);

  void UpdateLatestConfiguration();
  size_t OffsetOf(Index index) const { return index.value() - base_.index.value() - 1; }
  const Entry& EntryAt(Index index) const { return *entries_[OffsetOf(index)].entry; }
  uint64_t CumulativeBytesAt(Index index) const;

  LogPosition base_;
  LogPosition last_position_;
  uint64_t base_cumulative_bytes_ = 0;
  std::optional<Configuration> base_configuration_;
  std::deque<StoredEntry> entries_;           // a deque, since the log is truncated at both ends
  std::vector<Index> configuration_indexes_;  // the configuration entries' indexes, ascending
  // The last configuration entry in the log. Null if there is none; then `base_configuration_`
  // applies.
  const ConfigurationEntry* latest_configuration_ = nullptr;
  TermHashes term_hashes_;
};

}  // namespace tidemark::raft

#endif  // TIDEMARK_NODE_RAFT_LOG_H_
