// Checks linearizability and strict serializability by searching for an order that explains the
// replies. The search trusts no node: it uses only requests, replies and times, and ignores log
// indexes. It assumes that each session runs one operation at a time.
#ifndef TIDEMARK_HARNESS_CHECK_SEARCH_H_
#define TIDEMARK_HARNESS_CHECK_SEARCH_H_

#include <cstdint>
#include <optional>

#include "harness/check/history.h"
#include "harness/check/violation.h"

namespace tidemark::check {

// Uses Wing and Gong's algorithm with Lowe's memoization, as in Porcupine. Each key is searched
// separately, except that keys connected by transactions are searched together, which checks strict
// serializability. Scans, `changes` and reads that may be stale are left out.
//
// Tries at most `max_steps` operations, which limits time (about 5 million a second) and memory
// (about 30 bytes each). Returns nullopt if a valid order exists. Otherwise the violation describes
// the longest valid prefix, or is "unknown" if the steps ran out.
std::optional<Violation> SearchForOrder(const History& history, uint64_t max_steps);

}  // namespace tidemark::check

#endif  // TIDEMARK_HARNESS_CHECK_SEARCH_H_
