// A request in the JSON of the protocol, in place of a command.
#ifndef TIDEMARK_CLIENT_CLI_PARSE_PASTED_H_
#define TIDEMARK_CLIENT_CLI_PARSE_PASTED_H_

#include <vector>

#include "absl/status/statusor.h"
#include "client/core.h"
#include "client/session_state.h"
#include "client_cli/parse/commands.h"
#include "client_cli/parse/words.h"

namespace tidemark::cli {

// Parses a message, or its body. Errors: InvalidArgument.
absl::StatusOr<Command> ParsePasted(const std::vector<Word>& words);

// Whether the request has no effect.
bool OnlyReads(const Pasted& request);
bool IsWriteWithoutId(const Pasted& request);

// Returns a call without a plan. A request without a session token of its own gets that of
// `session`.
client::Call CallOfPasted(const Pasted& request, client::SessionState* session);

}  // namespace tidemark::cli

#endif  // TIDEMARK_CLIENT_CLI_PARSE_PASTED_H_
