// The command `harness simulate`.
#ifndef TIDEMARK_VERIFICATION_COMMANDS_SIMULATE_COMMAND_H_
#define TIDEMARK_VERIFICATION_COMMANDS_SIMULATE_COMMAND_H_

#include "common/process/cli_app.h"

namespace tidemark {

// Adds the subcommand to `app`. If it is chosen, `*exit_status` is set to the program's exit status
// when it has run.
void AddSimulateCommand(CLI::App* app, int* exit_status);

}  // namespace tidemark

#endif  // TIDEMARK_VERIFICATION_COMMANDS_SIMULATE_COMMAND_H_
