// Finds mistakes of a node that the history of its answers does not show.
#ifndef TIDEMARK_HARNESS_RUN_WARNINGS_H_
#define TIDEMARK_HARNESS_RUN_WARNINGS_H_

#include <vector>

#include "harness/run/outcome.h"

namespace tidemark::run {

// Returns the outcomes' own warnings, and one for each kind of mistake that their replies show
// often enough.
std::vector<Warning> WarningsOf(const std::vector<ClusterOutcome>& outcomes);

}  // namespace tidemark::run

#endif  // TIDEMARK_HARNESS_RUN_WARNINGS_H_
