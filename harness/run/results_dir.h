// Writes a run's results to the results folder, and prints the paths written.
#ifndef TIDEMARK_HARNESS_RUN_RESULTS_DIR_H_
#define TIDEMARK_HARNESS_RUN_RESULTS_DIR_H_

#include <optional>

#include "absl/status/status.h"
#include "harness/run/options.h"
#include "harness/run/outcome.h"
#include "harness/run/regression_test.h"
#include "harness/run/verdict.h"

namespace tidemark::run {

// Returns InvalidArgument if the run would remove or overwrite one of its own input files.
absl::Status CheckNoInputOverwritten(const RunOptions& options);
// Removes the results of an earlier run, which could be mistaken for this run's.
// REQUIRES: CheckNoInputOverwritten has passed.
void RemoveOldResults(const RunOptions& options);

// Prints the scenario's title, and the command that plays it alone.
void PrintFailedScenario(const RunOptions& options, Workload workload, const Scenario& scenario);
void SaveOutcome(const RunOptions& options, const ClusterOutcome& outcome,
                 const WorkloadVerdict& verdict);
void SaveRegressionTest(const RunOptions& options, const std::optional<RegressionTest>& test,
                        bool nodes_share_files);

}  // namespace tidemark::run

#endif  // TIDEMARK_HARNESS_RUN_RESULTS_DIR_H_
