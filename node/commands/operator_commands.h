// The node's subcommands that the interactive prompt does not need: certs, token, check, dump and
// upgrade.
#ifndef TIDEMARK_NODE_COMMANDS_OPERATOR_COMMANDS_H_
#define TIDEMARK_NODE_COMMANDS_OPERATOR_COMMANDS_H_

#include <functional>
#include <optional>

#include "common/process/cli_app.h"

namespace tidemark {

// Adds the subcommands to `app`. Call the returned function after `app` has parsed the command
// line. The function returns the exit status, or nullopt if none of these subcommands was given.
std::function<std::optional<int>()> AddOperatorCommands(CLI::App* app);

}  // namespace tidemark

#endif  // TIDEMARK_NODE_COMMANDS_OPERATOR_COMMANDS_H_
