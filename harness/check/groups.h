// Splits a history into parts that can be searched independently.
#ifndef TIDEMARK_HARNESS_CHECK_GROUPS_H_
#define TIDEMARK_HARNESS_CHECK_GROUPS_H_

#include <cstdint>
#include <vector>

#include "harness/check/history.h"

namespace tidemark::check {

// Keys that are connected by transactions, and the numbers of the operations on them, in order.
struct KeyGroup {
  std::vector<TextId> keys;
  std::vector<uint32_t> operations;
};

// Splits the history into independent groups, smallest first. Omits:
// - scans and `changes` requests, which CheckVersions checks;
// - reads that are allowed to be stale, or got no reply;
// - failures that reveal no state;
// - indeterminate updates whose effect nobody can have seen, which would slow the search.
std::vector<KeyGroup> SplitByKeys(const History& history);

}  // namespace tidemark::check

#endif  // TIDEMARK_HARNESS_CHECK_GROUPS_H_
