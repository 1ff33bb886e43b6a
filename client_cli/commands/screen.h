// The `help` and `clear` commands, which send no requests.
#ifndef TIDEMARK_CLIENT_CLI_COMMANDS_SCREEN_H_
#define TIDEMARK_CLIENT_CLI_COMMANDS_SCREEN_H_

#include "client_cli/calls/node_implementation.h"
#include "client_cli/output/printer.h"
#include "client_cli/parse/commands.h"
#include "client_cli/session/options.h"

namespace tidemark::cli {

void RunHelp(const Help& help, const ShellOptions& options,
             const NodeImplementation& node_implementation, Printer* out);
void RunClear(const ShellOptions& options);

}  // namespace tidemark::cli

#endif  // TIDEMARK_CLIENT_CLI_COMMANDS_SCREEN_H_
