// The invariants of one Raft node, and of two successive states of it. Checked in each
// CollectReady, also in release builds.
#ifndef TIDEMARK_NODE_RAFT_INVARIANTS_H_
#define TIDEMARK_NODE_RAFT_INVARIANTS_H_

#include "node/raft/types.h"

namespace tidemark::raft {

class Raft;

// The values from one invariant check that the next check compares against.
struct CheckedState {
  Term term;
  Member voted_for;
  bool leads = false;
  Index last_index;
  Index commit_index;
};

// Asserts that the state of `raft` is valid, and may follow `*last`. Then updates `*last` for the
// next check.
void CheckInvariants(const Raft& raft, CheckedState* last);

}  // namespace tidemark::raft

#endif  // TIDEMARK_NODE_RAFT_INVARIANTS_H_
