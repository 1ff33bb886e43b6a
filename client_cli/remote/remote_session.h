// Opens a session with a cluster that runs already.
#ifndef TIDEMARK_CLIENT_CLI_REMOTE_REMOTE_SESSION_H_
#define TIDEMARK_CLIENT_CLI_REMOTE_REMOTE_SESSION_H_

#include "absl/status/statusor.h"
#include "client/client.h"
#include "client_cli/flags/flags.h"

namespace tidemark::cli {

// Returns an error if the access token cannot be read.
absl::StatusOr<client::Options> ClientOptionsOf(const Flags& flags);

// Returns the client's exit status.
int RunRemoteSession(const Flags& flags);

}  // namespace tidemark::cli

#endif  // TIDEMARK_CLIENT_CLI_REMOTE_REMOTE_SESSION_H_
