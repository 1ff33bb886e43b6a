// How a command that serves reads its flags, and reports what is wrong with them.
#ifndef TIDEMARK_NODE_NET_COMMAND_USAGE_H_
#define TIDEMARK_NODE_NET_COMMAND_USAGE_H_

#include <optional>
#include <string>
#include <vector>

#include "common/process/cli_app.h"
#include "node/flags/settings.h"
#include "node/host/exit_status.h"

namespace tidemark::net {

// A sentence that tells the user what to do. It is empty if nothing is wrong.
using Problem = std::string;

// Returns the exit status if the process is to end: after an error or --help.
std::optional<int> ParseFlags(CLI::App* app, flags::Settings* settings,
                              std::vector<std::string> arguments);

// Carries out --print-config, and returns the exit status. The options are printed even if there is
// a problem, because they show where a wrong value comes from. `missing` names the flags that the
// check has assumed.
int PrintConfig(const flags::Settings& settings, const Problem& problem,
                const std::string& missing = "");

// Prints `problem` on stderr, and returns `status`.
int FailToStart(const Problem& problem, host::ExitStatus status = host::kExitUsage);

}  // namespace tidemark::net

#endif  // TIDEMARK_NODE_NET_COMMAND_USAGE_H_
