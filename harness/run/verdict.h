// Says in plain words what a workload has shown.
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

// If an outcome has failed, it must be the last.
Verdict VerdictOn(const std::vector<Outcome>& outcomes, const Options& options);

}  // namespace tidemark::run

#endif  // TIDEMARK_HARNESS_RUN_VERDICT_H_
