// `write` with a value from a file or from stdin.
#ifndef TIDEMARK_CLIENT_CLI_COMMANDS_FILE_VALUE_H_
#define TIDEMARK_CLIENT_CLI_COMMANDS_FILE_VALUE_H_

#include "client_cli/calls/waiting_caller.h"
#include "client_cli/output/printer.h"
#include "client_cli/parse/commands.h"
#include "client_cli/session/options.h"
#include "client_cli/session/write_sender.h"

namespace tidemark::cli {

void RunWriteFromFile(const WriteFromFile& command, const ShellOptions& options,
                      WaitingCaller* caller, WriteSender* write_sender, Printer* out);

}  // namespace tidemark::cli

#endif  // TIDEMARK_CLIENT_CLI_COMMANDS_FILE_VALUE_H_
