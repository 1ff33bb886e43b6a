// Parses the commands that send a transaction.
#ifndef TIDEMARK_CLIENT_CLI_PARSE_TXN_COMMANDS_H_
#define TIDEMARK_CLIENT_CLI_PARSE_TXN_COMMANDS_H_

#include "absl/status/statusor.h"
#include "client_cli/parse/arguments.h"
#include "client_cli/parse/commands.h"

namespace tidemark::cli {

absl::StatusOr<Command> ParseTxn(Arguments& arguments);
absl::StatusOr<Command> ParseIncrement(Arguments& arguments);
absl::StatusOr<Command> ParseTake(Arguments& arguments);

}  // namespace tidemark::cli

#endif  // TIDEMARK_CLIENT_CLI_PARSE_TXN_COMMANDS_H_
