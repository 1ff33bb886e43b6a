// The command `harness check`.
#ifndef TIDEMARK_HARNESS_CHECK_COMMAND_H_
#define TIDEMARK_HARNESS_CHECK_COMMAND_H_

#include <CLI/CLI.hpp>

namespace tidemark {

// Adds the subcommand to `app`. If it is chosen, `*exit_status` is set when it has run: 0 if all
// histories keep all guarantees, 1 if one does not or if that could not be decided, 2 if one is
// unreadable or the report would overwrite it.
void AddCheckCommand(CLI::App* app, int* exit_status);

}  // namespace tidemark

#endif  // TIDEMARK_HARNESS_CHECK_COMMAND_H_
