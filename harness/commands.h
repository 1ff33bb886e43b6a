// All commands of the harness.
#ifndef TIDEMARK_HARNESS_COMMANDS_H_
#define TIDEMARK_HARNESS_COMMANDS_H_

#include "common/process/cli_app.h"

namespace tidemark {

// The commands that need verification/, which no library of the harness depends on. Each function
// adds its subcommand to `app`, and sets `*exit_status` when the subcommand has run.
struct VerificationCommands {
  void (*add_explore)(CLI::App* app, int* exit_status);
  void (*add_simulate)(CLI::App* app, int* exit_status);
};

// Runs the command that the arguments of the program name, and returns its exit status. If they are
// wrong, says so on stderr and returns 2.
int RunCommand(int argc, char** argv, const VerificationCommands& verification);

}  // namespace tidemark

#endif  // TIDEMARK_HARNESS_COMMANDS_H_
