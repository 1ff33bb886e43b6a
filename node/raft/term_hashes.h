// The HistoryHash of each entry of a log, including entries that a snapshot has replaced.
#ifndef TIDEMARK_NODE_RAFT_TERM_HASHES_H_
#define TIDEMARK_NODE_RAFT_TERM_HASHES_H_

#include <span>
#include <vector>

#include "node/raft/types.h"

namespace tidemark::raft {

// Returns the history hash of `entry`, given the term `prev_term` and the `prev_hash` of the
// previous entry. The result is unknown (zero) if `prev_hash` is.
HistoryHash HashAfter(HistoryHash prev_hash, Term prev_term, const Entry& entry);

// Returns whether both hashes are known, and are not the same.
inline bool HashesDiffer(HistoryHash a, HistoryHash b) { return a && b && a != b; }

// Returns the history hash at `index`, or zero (unknown) if `index` is before the first of `terms`.
HistoryHash HashAtIndex(std::span<const TermHash> terms, Index index);

class TermHashes {
 public:
  // Records a term that begins with the entry at `first_entry`, which must be after the starts of
  // all earlier terms.
  void BeginTerm(LogPosition first_entry, TermStamp stamp);
  // Records the next entry of the log. `prev_term` is the term of the previous entry.
  void Append(Term prev_term, const Entry& entry);
  // Forgets the terms that begin after `last_index`. If that leaves a non-empty log without any
  // term, its hashes become unknown.
  void TruncateAfter(Index last_index);

  // Returns the history hash at `index`. All logs have the same hash at index zero.
  HistoryHash HashAt(Index index) const;
  // Returns the term of the entry at `index`; zero if it is not known.
  Term TermAt(Index index) const;
  // Returns the hashes of the last terms up to `index`, at most kMaxRecentTerms of them.
  RecentTerms RecentTermsAt(Index index) const;

 private:
  HistoryHash LastHash() const;

  std::vector<TermHash> terms_;
  std::vector<Term> term_numbers_;  // the term number of each element of terms_
};

}  // namespace tidemark::raft

#endif  // TIDEMARK_NODE_RAFT_TERM_HASHES_H_
