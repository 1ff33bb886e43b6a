// Handles a raw JSON request that the user enters instead of a command.
#ifndef TIDEMARK_CLIENT_CLI_PARSE_PASTED_H_
#define TIDEMARK_CLIENT_CLI_PARSE_PASTED_H_

#include <vector>

#include "absl/status/statusor.h"
#include "client/core.h"
#include "client/session_state.h"
#include "client_cli/parse/commands.h"
#include "client_cli/parse/words.h"

namespace tidemark::cli {

// Parses a whole message, or just its body. Errors: InvalidArgument.
absl::StatusOr<Command> ParsePasted(const std::vector<Word>& words);

// Whether the request is read-only.
bool OnlyReads(const Pasted& request);
bool IsWriteWithoutId(const Pasted& request);

// Builds the call, except for its `plan`. Uses the token of `session` unless the request has its
// own.
client::Call CallOfPasted(const Pasted& request, client::SessionState* session);

}  // namespace tidemark::cli

#endif  // TIDEMARK_CLIENT_CLI_PARSE_PASTED_H_
