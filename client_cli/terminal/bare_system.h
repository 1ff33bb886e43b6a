// Detects minimal systems, where advice to install or build something is useless.
#ifndef TIDEMARK_CLIENT_CLI_TERMINAL_BARE_SYSTEM_H_
#define TIDEMARK_CLIENT_CLI_TERMINAL_BARE_SYSTEM_H_

#include <unistd.h>

namespace tidemark::cli {

// Whether /bin/sh is missing, as in the server's image, which implies no package manager or
// compiler.
inline bool IsBareSystem() { return access("/bin/sh", F_OK) != 0; }

}  // namespace tidemark::cli

#endif  // TIDEMARK_CLIENT_CLI_TERMINAL_BARE_SYSTEM_H_
