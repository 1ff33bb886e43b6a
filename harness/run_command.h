// The command `harness run`.
#ifndef TIDEMARK_HARNESS_RUN_COMMAND_H_
#define TIDEMARK_HARNESS_RUN_COMMAND_H_

#include <CLI/CLI.hpp>

namespace tidemark {

// Adds the subcommand to `app`. If it is chosen, `*exit_status` is set when it has run.
void AddRunCommand(CLI::App* app, int* exit_status);

}  // namespace tidemark

#endif  // TIDEMARK_HARNESS_RUN_COMMAND_H_
