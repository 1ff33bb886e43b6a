// Summarizes a workload's outcomes for the user.
#ifndef TIDEMARK_HARNESS_RUN_VERDICT_H_
#define TIDEMARK_HARNESS_RUN_VERDICT_H_

#include <vector>

#include "harness/run/options.h"
#include "harness/run/outcome.h"
#include "harness/run/scenario.h"
#include "harness/workload/explanation.h"

namespace tidemark::run {

struct WorkloadVerdict : workload::Explanation {
  ExitStatus status = ExitStatus::kNoVerdict;
};

// Returns why `scenario` must be carried out, if it is played. Most built-in scenarios need not be,
// because they rely on the luck of an election, or on a design that a correct node may not have.
ScenarioRequirement RequirementFor(const Scenario& scenario, const RunOptions& options,
                                   bool is_leader_fixed);

// Returns the workload's verdict, without regard to warnings.
// REQUIRES: if any outcome has failed, the last one is a failure.
WorkloadVerdict DecideVerdict(const std::vector<ClusterOutcome>& outcomes,
                              const RunOptions& options);

// Returns `verdict`, but no pass if one of `warnings` rules that out.
WorkloadVerdict ApplyWarningsToVerdict(WorkloadVerdict verdict,
                                       const std::vector<Warning>& warnings,
                                       const RunOptions& options);

}  // namespace tidemark::run

#endif  // TIDEMARK_HARNESS_RUN_VERDICT_H_
