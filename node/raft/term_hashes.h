// The HistoryHash of each entry of a log, also of those that a snapshot has replaced.
#ifndef TIDEMARK_NODE_RAFT_TERM_HASHES_H_
#define TIDEMARK_NODE_RAFT_TERM_HASHES_H_

#include <vector>

#include "absl/types/span.h"
#include "node/raft/types.h"

namespace tidemark::raft {

// Returns the hash of `entry`, which follows one of term `before` with the hash `hash`. Unknown if
// that one is.
HistoryHash HashAfter(HistoryHash hash, Term before, const Entry& entry);

// Returns whether both hashes are known, and are not the same.
inline bool Differ(HistoryHash one, HistoryHash other) { return one && other && one != other; }

// Returns the hash at `index`; unknown if that is before the first of `terms`.
HistoryHash HashIn(absl::Span<const TermHash> terms, Index index);

class TermHashes {
 public:
  // A term begins with the entry at `first`, which is behind those of all terms so far.
  void Begin(LogPosition first, Stamp stamp);
  // `entry` follows the last one, which has term `before`.
  void Append(Term before, const Entry& entry);
  // Forgets the terms that begin after `last`. If none is left although `last` is an entry, its
  // hash is unknown, and so are all later ones.
  void KeepUpTo(Index last);

  // The hash of the entry at `index`. All logs have the same one at index zero.
  HistoryHash At(Index index) const;
  // Its term; zero if that is not known.
  Term TermAt(Index index) const;
  // The last terms up to the entry at `index`, kMaxRecentTerms at most.
  RecentTerms RecentAt(Index index) const;

 private:
  HistoryHash Last() const;

  std::vector<TermHash> terms_;
  std::vector<Term> numbers_;  // of terms_
};

}  // namespace tidemark::raft

#endif  // TIDEMARK_NODE_RAFT_TERM_HASHES_H_
