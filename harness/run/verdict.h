// Summarizes a workload's outcomes for the user.
#ifndef TIDEMARK_HARNESS_RUN_VERDICT_H_
#define TIDEMARK_HARNESS_RUN_VERDICT_H_

#include <vector>

#include "harness/run/options.h"
#include "harness/run/outcome.h"
#include "harness/workload/explanation.h"

namespace tidemark::run {

struct Verdict : workload::Explanation {
  Status status = Status::kNoVerdict;
};

// Returns the workload's verdict.
// REQUIRES: if any outcome has failed, the last one is a failure.
Verdict VerdictOn(const std::vector<Outcome>& outcomes, const Options& options);

}  // namespace tidemark::run

#endif  // TIDEMARK_HARNESS_RUN_VERDICT_H_
