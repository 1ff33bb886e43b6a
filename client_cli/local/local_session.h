// Starts a cluster on this machine and opens a session with it.
#ifndef TIDEMARK_CLIENT_CLI_LOCAL_LOCAL_SESSION_H_
#define TIDEMARK_CLIENT_CLI_LOCAL_LOCAL_SESSION_H_

#include "client_cli/flags/flags.h"

namespace tidemark::cli {

// Returns the client's exit status.
int RunLocalSession(const Flags& flags);

}  // namespace tidemark::cli

#endif  // TIDEMARK_CLIENT_CLI_LOCAL_LOCAL_SESSION_H_
