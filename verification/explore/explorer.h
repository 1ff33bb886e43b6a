// Explores all worlds that can be reached, breadth first.
#ifndef TIDEMARK_VERIFICATION_EXPLORE_EXPLORER_H_
#define TIDEMARK_VERIFICATION_EXPLORE_EXPLORER_H_

#include <cstdint>
#include <functional>

#include "verification/explore/options.h"
#include "verification/explore/report.h"

namespace tidemark::explore {

struct SearchProgress {
  int depth = 0;  // the depth that is being explored
  uint64_t states = 0;
  double seconds = 0;
};

// Follows every execution that `options` allow, up to `limits`, on `limits.jobs` threads. The
// number of threads does not change how many states and transitions are counted, as long as only
// the depth is limited and nothing is violated. If an assertion fails in the core, the path to it
// is written to stderr before the program ends. `progress` may be null; it is called about once a
// second.
//
// Worlds with equal fingerprints count as the same world. Among n worlds, some two different ones
// share a fingerprint with a probability of n²/2⁶⁵, which is three in a million for ten million
// worlds.
Report Explore(const WorldOptions& options, const SearchLimits& limits,
               const std::function<void(const SearchProgress&)>& progress);

}  // namespace tidemark::explore

#endif  // TIDEMARK_VERIFICATION_EXPLORE_EXPLORER_H_
