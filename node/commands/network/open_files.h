// Shares the limit of open files among the connections of clients and peers.
#ifndef TIDEMARK_NODE_COMMANDS_NETWORK_OPEN_FILES_H_
#define TIDEMARK_NODE_COMMANDS_NETWORK_OPEN_FILES_H_

#include <cstddef>

#include "node/logging/log.h"
#include "node/net/clients/client_options.h"

namespace tidemark::net {

// Raises the limit of open files as far as allowed. If that is too low for
// `clients->max_connections`, lowers that option and logs a warning. Returns how many incoming peer
// connections to allow.
size_t FitConnectionsToOpenFiles(size_t io_threads, bool serves_http, ClientOptions* clients,
                                 logging::Log* log);

}  // namespace tidemark::net

#endif  // TIDEMARK_NODE_COMMANDS_NETWORK_OPEN_FILES_H_
