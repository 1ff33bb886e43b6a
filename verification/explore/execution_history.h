// What must be remembered about earlier steps of an execution, and the rules of Raft that need it
// (figure 3 of the paper).
//
// The past is part of a world: two worlds with different pasts are different, so merging equal
// worlds loses no execution that could still break a rule. It holds only what the rules need.
// Mostly that follows from the nodes' logs, so it makes few worlds different.
//
//   Election Safety        one leader a term: `leaders` has those of all terms so far
//   State Machine Safety   what a node takes for committed is a prefix of `committed` or extends it
//   Leader Completeness    a term's leader has all that was committed in earlier terms
//   Log Matching           two logs with the same entry at an index are equal up to there; compares
//                          only logs that exist at the same moment, so it needs no past
//   Durable votes          a new leader has the votes of a majority, and these are on disk
//   Committed is durable   from the moment of its commit, an entry is on a majority's disks
//   Read index             a confirmed read's index covers what was committed when the read began
//
// While the voters are being changed, a majority is one of the former and one of the new voters.
#ifndef TIDEMARK_VERIFICATION_EXPLORE_EXECUTION_HISTORY_H_
#define TIDEMARK_VERIFICATION_EXPLORE_EXECUTION_HISTORY_H_

#include <cstddef>
#include <cstdint>
#include <optional>
#include <utility>
#include <vector>

#include "absl/types/span.h"
#include "harness/check/violation.h"
#include "verification/explore/model.h"

namespace tidemark::explore {

struct Past {
  struct Committed {
    uint64_t chain = 0;
    Term term;  // the term of the node that first took it for committed
  };
  std::vector<Committed> committed;  // from index 1 on
  std::vector<std::pair<Term, size_t>> leaders;
  size_t asked_at = 0;  // how much was committed when the last read began
  // While a question is on its way: the follower as it was when it asked.
  std::optional<uint32_t> asker;
  uint64_t asker_fingerprint = 0;
  // These point to what the model knows for ever:
  const QuorumRule* deciders = nullptr;  // who decided that the last of `committed` is
  std::vector<const KnownNode*> former;  // nodes that have lost their disks, as they were before

  uint64_t Fingerprint() const;
};

// The nodes as they are now, in order.
using NodeStates = absl::Span<const KnownNode* const>;

// Adds to `past` what the last step, which was one of `nodes[stepped]`, has decided. The node was
// `before` until then. Returns the violation if it broke one of the rules that `options` check.
std::optional<check::Violation> Settle(const WorldOptions& options, NodeStates nodes,
                                       size_t stepped, const KnownNode& before, const Step& step,
                                       Past* past);
// Returns whether a step from `before` to `after` can decide or break anything.
bool Matters(const KnownNode& before, const KnownNode& after, const Step& step);

}  // namespace tidemark::explore

#endif  // TIDEMARK_VERIFICATION_EXPLORE_EXECUTION_HISTORY_H_
