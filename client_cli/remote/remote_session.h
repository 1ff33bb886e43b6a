// Opens a session with a cluster that runs already.
#ifndef TIDEMARK_CLIENT_CLI_REMOTE_REMOTE_SESSION_H_
#define TIDEMARK_CLIENT_CLI_REMOTE_REMOTE_SESSION_H_

#include "client_cli/flags.h"

namespace tidemark::cli {

// Returns the client's exit status.
int RunRemoteSession(const Flags& flags);

}  // namespace tidemark::cli

#endif  // TIDEMARK_CLIENT_CLI_REMOTE_REMOTE_SESSION_H_
