// What one cluster of a run has shown.
#ifndef TIDEMARK_HARNESS_RUN_OUTCOME_H_
#define TIDEMARK_HARNESS_RUN_OUTCOME_H_

#include <string>

#include "harness/workload/trial.h"

namespace tidemark::run {

struct Outcome {
  workload::Result result;
  std::string trouble;  // why the nodes could not be tested, safe to print; empty if they could
  std::string scratch;  // has the nodes' stderr and their folder

  bool failed() const { return !result.violations.empty() || !trouble.empty(); }
};

}  // namespace tidemark::run

#endif  // TIDEMARK_HARNESS_RUN_OUTCOME_H_
