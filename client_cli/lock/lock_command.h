// The command `lock NAME -- COMMAND`.
#ifndef TIDEMARK_CLIENT_CLI_LOCK_LOCK_COMMAND_H_
#define TIDEMARK_CLIENT_CLI_LOCK_LOCK_COMMAND_H_

#include "client_cli/flags/flags.h"

namespace tidemark::cli {

// Returns the client's exit status, which is that of the command if the lock was held throughout.
int RunUnderLock(const Flags& flags);

}  // namespace tidemark::cli

#endif  // TIDEMARK_CLIENT_CLI_LOCK_LOCK_COMMAND_H_
