// All commands of the harness.
#ifndef TIDEMARK_HARNESS_COMMANDS_H_
#define TIDEMARK_HARNESS_COMMANDS_H_

#include "common/process/cli_app.h"

namespace tidemark {

// The commands implemented in verification/. They are passed in, so that no harness library depends
// on that folder. Each function adds its subcommand to `app`, and sets `*exit_status` when the
// subcommand has run.
struct VerificationCommands {
  void (*add_explore)(CLI::App* app, int* exit_status);
  void (*add_simulate)(CLI::App* app, int* exit_status);
};

// Runs the subcommand given in `argv`, and returns its exit status. For invalid arguments, prints
// an error and returns 2.
int RunCommand(int argc, char** argv, const VerificationCommands& verification);

}  // namespace tidemark

#endif  // TIDEMARK_HARNESS_COMMANDS_H_
