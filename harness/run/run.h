// Tests any node with real processes, clients and faults (docs/run.md).
#ifndef TIDEMARK_HARNESS_RUN_RUN_H_
#define TIDEMARK_HARNESS_RUN_RUN_H_

#include "harness/run/options.h"

namespace tidemark::run {

// Shows progress on stderr, prints the verdicts on stdout, and returns the exit status.
int RunWorkloads(Options options);

}  // namespace tidemark::run

#endif  // TIDEMARK_HARNESS_RUN_RUN_H_
