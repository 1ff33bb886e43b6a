// Tests any node implementation with real processes, clients and faults (docs/run.md).
#ifndef TIDEMARK_HARNESS_RUN_RUN_H_
#define TIDEMARK_HARNESS_RUN_RUN_H_

#include <string>

#include "harness/run/options.h"

namespace tidemark::run {

// Shows progress on stderr, prints the verdicts on stdout, and returns the exit status.
int RunWorkloads(RunOptions options);

// Prints why the run cannot start, and replaces any earlier JUnit report with that error. Returns
// `status` as an exit status.
int RefuseRun(const RunOptions& options, const std::string& reason,
              ExitStatus status = ExitStatus::kUsageError);

// ListScenarios prints the built-in scenarios' names, and PrintScenario one scenario's text. Both
// return the exit status.
int ListScenarios();
int PrintScenario(const std::string& name);

}  // namespace tidemark::run

#endif  // TIDEMARK_HARNESS_RUN_RUN_H_
