// Splits a history into parts that can be searched independently.
#ifndef TIDEMARK_HARNESS_CHECK_GROUPS_H_
#define TIDEMARK_HARNESS_CHECK_GROUPS_H_

#include <cstdint>
#include <vector>

#include "harness/check/history.h"

namespace tidemark::check {

// Keys that are connected by transactions, and the numbers of the operations on them, in order.
struct Group {
  std::vector<TextId> keys;
  std::vector<uint32_t> operations;
};

// Returns small groups first. Leaves out the operations that do not matter for linearizability:
// reads that may be stale, failures that show nothing of the state, reads without an answer, and
// indeterminate updates whose effect nobody can have seen. Leaving out the last kind changes no
// result and saves much time.
std::vector<Group> SplitByKeys(const History& history);

}  // namespace tidemark::check

#endif  // TIDEMARK_HARNESS_CHECK_GROUPS_H_
