// Process-level setup and cleanup around the harness's subcommand.
#ifndef TIDEMARK_HARNESS_START_H_
#define TIDEMARK_HARNESS_START_H_

#include "harness/commands.h"

namespace tidemark {

// The body of `main`. Returns the exit status.
int RunHarness(int argc, char** argv, const VerificationCommands& verification);

}  // namespace tidemark

#endif  // TIDEMARK_HARNESS_START_H_
