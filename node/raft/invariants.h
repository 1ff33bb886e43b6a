// The invariants of one Raft node, and of two successive states of it. Checked in each
// CollectReady, also in release builds.
#ifndef TIDEMARK_NODE_RAFT_INVARIANTS_H_
#define TIDEMARK_NODE_RAFT_INVARIANTS_H_

#include "node/raft/types.h"

namespace tidemark::raft {

class Raft;

// The values from one invariant check that the next check compares against.
struct InvariantBaseline {
  Term term;
  Member voted_for;
  bool is_leader = false;
  Index last_index;
  Index commit_index;
};

// Asserts that the state of `raft` is valid, and may follow `*last_checked`. Then updates
// `*last_checked` for the next check.
void CheckInvariants(const Raft& raft, InvariantBaseline* last_checked);

}  // namespace tidemark::raft

#endif  // TIDEMARK_NODE_RAFT_INVARIANTS_H_
