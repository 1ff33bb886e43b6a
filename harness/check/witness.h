// Checks linearizability and strict serializability using the log order as a witness, which avoids
// searching for an order.
#ifndef TIDEMARK_HARNESS_CHECK_WITNESS_H_
#define TIDEMARK_HARNESS_CHECK_WITNESS_H_

#include <vector>

#include "harness/check/history.h"
#include "harness/check/violation.h"

namespace tidemark::check {

// Orders all updates by log index, and checks that:
// - no two updates that changed something share an index;
// - replayed in that order, each update matches its reply (an indeterminate one takes effect if its
//   conditions hold);
// - no update precedes an operation that had returned before it was invoked;
// - each linearizable read or scan fits somewhere among the updates;
// - a ryw_read with an index read the state at that index ("read-your-writes"), however old;
// - a ryw_read without an index read a state from its `min_index` on.
//
// Indeterminate updates without an index are assumed not to have happened. If they may explain a
// mismatch, or an acknowledged update has no index, returns the violations that no update without
// an index explains. If there are none, the result is "unknown" and SearchForOrder must decide.
// Takes O(n log n) time, unless reads without an index are very stale, and about 50 bytes per
// operation.
std::vector<Violation> CheckWitness(const History& history);

}  // namespace tidemark::check

#endif  // TIDEMARK_HARNESS_CHECK_WITNESS_H_
