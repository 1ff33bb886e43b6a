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
absl::StatusOr<Command> ParsePastedRequest(const std::vector<Word>& words);

// Whether the request is read-only.
bool IsReadOnly(const PastedRequest& request);
bool IsWriteWithoutId(const PastedRequest& request);

// Builds the call, except for its `plan`. Uses the token of `session` unless the request has its
// own.
client::Call MakePastedCall(const PastedRequest& request, client::SessionState* session);

}  // namespace tidemark::cli

#endif  // TIDEMARK_CLIENT_CLI_PARSE_PASTED_H_
