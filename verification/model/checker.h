// Explores all states of a model, breadth first.
#ifndef TIDEMARK_VERIFICATION_MODEL_CHECKER_H_
#define TIDEMARK_VERIFICATION_MODEL_CHECKER_H_

#include <cstdint>
#include <string>
#include <vector>

#include "verification/model/reads.h"

namespace tidemark::model {

struct CheckResult {
  uint64_t state_count = 0;
  int depth = 0;
  // The part of the theorem that is broken, and a shortest way to break it, one line a step. Empty
  // if the theorem holds.
  std::string violation;
  std::vector<std::string> path;
};

// Explores all states that can be reached from `start`, until none is left or the theorem is
// broken. States that differ only by swapping n2 and n3 count as one. So do states with equal
// 64-bit hashes: among n states, some two differ and have the same hash with a probability of
// n²/2⁶⁵.
CheckResult CheckModel(const ModelState& start, const Bounds& bounds, OmittedRule omitted);

}  // namespace tidemark::model

#endif  // TIDEMARK_VERIFICATION_MODEL_CHECKER_H_
