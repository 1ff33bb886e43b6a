// Tells where the advice to install or build something cannot be followed.
#ifndef TIDEMARK_CLIENT_CLI_TERMINAL_BARE_SYSTEM_H_
#define TIDEMARK_CLIENT_CLI_TERMINAL_BARE_SYSTEM_H_

#include <unistd.h>

namespace tidemark::cli {

// A system without a shell, such as the server's image, has no package manager or compiler either.
inline bool IsBareSystem() { return access("/bin/sh", F_OK) != 0; }

}  // namespace tidemark::cli

#endif  // TIDEMARK_CLIENT_CLI_TERMINAL_BARE_SYSTEM_H_
