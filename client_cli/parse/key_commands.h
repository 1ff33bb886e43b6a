// Parses the commands that are about many keys.
#ifndef TIDEMARK_CLIENT_CLI_PARSE_KEY_COMMANDS_H_
#define TIDEMARK_CLIENT_CLI_PARSE_KEY_COMMANDS_H_

#include <optional>

#include "absl/status/statusor.h"
#include "client/client.h"
#include "client_cli/parse/arguments.h"
#include "client_cli/parse/commands.h"

namespace tidemark::cli {

absl::StatusOr<Command> ParseKeys(Arguments& arguments);
absl::StatusOr<Command> ParseScan(Arguments& arguments);
absl::StatusOr<Command> ParseCount(Arguments& arguments);
absl::StatusOr<Command> ParseBatchRead(Arguments& arguments);
absl::StatusOr<Command> ParseDeletePrefix(Arguments& arguments);
absl::StatusOr<Command> ParseWatch(Arguments& arguments);
absl::StatusOr<Command> ParseExport(Arguments& arguments);
absl::StatusOr<Command> ParseImport(Arguments& arguments);

// Takes the option --if-behind.
std::optional<client::IfBehind> TakeIfBehind(Arguments* arguments);

}  // namespace tidemark::cli

#endif  // TIDEMARK_CLIENT_CLI_PARSE_KEY_COMMANDS_H_
