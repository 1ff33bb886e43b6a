// All histories that the logs of a run have had. If disks go back, a cluster writes several, which
// share a beginning, and the same term may occur in more than one of them.
//
// The tree is built from the entries themselves and compares them, so it does not depend on the
// hash by which nodes tell histories apart.
#ifndef TIDEMARK_VERIFICATION_SAFETY_HISTORY_TREE_H_
#define TIDEMARK_VERIFICATION_SAFETY_HISTORY_TREE_H_

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <utility>
#include <vector>

#include "node/kv/writers/writer_registry.h"
#include "node/raft/types.h"
#include "protocol/session.h"
#include "verification/safety/reference_executor.h"

namespace tidemark::safety {

class HistoryTree {
 public:
  // An entry, which stands for the history that ends with it. By default the empty history.
  struct Position {
    size_t branch = 0;
    uint64_t index = 0;
    bool operator==(const Position&) const = default;
  };

  explicit HistoryTree(const kv::WriterLimits& limits = {}) : limits_(limits), branches_(1) {}

  // A log that ended at `last` has got `entry`, in place of what it had from that index on. Returns
  // where it ends now. Returns nullopt if it is spliced: no leader has written that entry after
  // those before it.
  std::optional<Position> Append(Position last, const raft::EntryRef& entry);

  // Returns the entry that `session` names; nullopt if no log has had it.
  std::optional<Position> Find(const protocol::Session& session) const;
  // Returns whether `history` is `prefix` or continues it.
  bool Extends(Position history, Position prefix) const;
  // Returns a reference executor that has executed `history`, and perhaps entries after it.
  const ReferenceExecutor& ExecutorFor(Position history);

 private:
  // The entries that one leader has written in one term.
  struct Branch {
    Position parent;
    Term term;
    std::vector<raft::EntryRef> entries;
  };
  struct CachedExecutor {
    Position last;
    ReferenceExecutor executor;
  };

  // REQUIRES: index <= history.index.
  Position PrefixUpTo(Position history, uint64_t index) const;

  kv::WriterLimits limits_;
  std::vector<Branch> branches_;  // the first one has no entries
  std::map<std::pair<uint64_t, uint32_t>, size_t> branches_by_term_stamp_;
  std::deque<CachedExecutor> executors_;
};

}  // namespace tidemark::safety

#endif  // TIDEMARK_VERIFICATION_SAFETY_HISTORY_TREE_H_
