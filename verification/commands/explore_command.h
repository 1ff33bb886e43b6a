// The command `harness explore`.
#ifndef TIDEMARK_VERIFICATION_COMMANDS_EXPLORE_COMMAND_H_
#define TIDEMARK_VERIFICATION_COMMANDS_EXPLORE_COMMAND_H_

#include "common/process/cli_app.h"

namespace tidemark {

// Adds the subcommand to `app`. If it is chosen, `*exit_status` is set when it has run: 0 if there
// is no violation, 1 if there is one, 2 for arguments that do not go together.
void AddExploreCommand(CLI::App* app, int* exit_status);

}  // namespace tidemark

#endif  // TIDEMARK_VERIFICATION_COMMANDS_EXPLORE_COMMAND_H_
