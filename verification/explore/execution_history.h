// What must be remembered about earlier steps of an execution, and the rules of Raft that need it
// (figure 3 of the paper).
//
// The history is part of a world: two worlds with different histories are different, so merging
// equal worlds loses no execution that could still break a rule. It holds only what the rules need.
// Mostly that follows from the nodes' logs, so it makes few worlds different.
//
//   Election Safety        one leader a term: `leaders_by_term` has those of all terms so far
//   State Machine Safety   what a node takes for committed is a prefix of `committed_entries` or
//                          extends it
//   Leader Completeness    a term's leader has all that was committed in earlier terms
//   Log Matching           two logs with the same entry at an index are equal up to there; compares
//                          only logs that exist at the same moment, so it needs no history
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
#include <span>
#include <utility>
#include <vector>

#include "harness/check/violation.h"
#include "verification/explore/model.h"

namespace tidemark::explore {

struct ExecutionHistory {
  struct CommittedEntry {
    uint64_t prefix_hash = 0;
    Term term;  // the term of the node that first took it for committed
  };
  std::vector<CommittedEntry> committed_entries;  // from index 1 on
  std::vector<std::pair<Term, size_t>> leaders_by_term;
  size_t committed_at_last_read = 0;  // how much was committed when the last read began
  // While a question is on its way: the follower as it was when it asked.
  std::optional<uint32_t> asking_follower;
  uint64_t asking_follower_fingerprint = 0;
  // These point to what the model knows for ever:
  // The rule by which the last of `committed_entries` was committed.
  const QuorumRule* last_commit_quorum = nullptr;
  std::vector<const NodeSummary*> wiped_nodes;  // as they were before losing their disks

  uint64_t Fingerprint() const;
};

// The nodes as they are now, in order.
using NodeStates = std::span<const NodeSummary* const>;

// Adds to `history` what the last step, which was one of `nodes[stepped]`, has decided. The node
// was `before` until then. Returns the violation if it broke one of the rules that `options` check.
std::optional<check::Violation> RecordAndCheckStep(const WorldOptions& options, NodeStates nodes,
                                                   size_t stepped_node, const NodeSummary& before,
                                                   const StepResult& step,
                                                   ExecutionHistory* history);
// Returns whether a step from `before` to `after` can decide or break anything.
bool MayAffectRules(const NodeSummary& before, const NodeSummary& after, const StepResult& step);

}  // namespace tidemark::explore

#endif  // TIDEMARK_VERIFICATION_EXPLORE_EXECUTION_HISTORY_H_
