// Flag parsing and error reporting for the server commands.
#ifndef TIDEMARK_NODE_COMMANDS_NETWORK_USAGE_H_
#define TIDEMARK_NODE_COMMANDS_NETWORK_USAGE_H_

#include <optional>
#include <string>
#include <vector>

#include "common/process/cli_app.h"
#include "node/flags/settings.h"
#include "node/host/exit_status.h"

namespace tidemark::net {

// An error message that tells the user what to do. Empty if nothing is wrong.
using Problem = std::string;

// Parses the flags. Returns an exit status if the process should exit, after an error or --help.
std::optional<int> ParseFlags(CLI::App* app, flags::Settings* settings,
                              std::vector<std::string> arguments);

// Implements --print-config, and returns the exit status. Prints the options even if there is a
// `problem`, because they show where a wrong value comes from. `missing_flags` names required flags
// for which the check used placeholders.
int PrintConfig(const flags::Settings& settings, const Problem& problem,
                const std::string& missing_flags = "");

// Prints `problem` on stderr, and returns `status`.
int FailToStart(const Problem& problem, host::ExitStatus status = host::kExitUsage);

}  // namespace tidemark::net

#endif  // TIDEMARK_NODE_COMMANDS_NETWORK_USAGE_H_
