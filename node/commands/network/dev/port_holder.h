// Finds out from /proc which process listens on a port.
#ifndef TIDEMARK_NODE_COMMANDS_NETWORK_DEV_PORT_HOLDER_H_
#define TIDEMARK_NODE_COMMANDS_NETWORK_DEV_PORT_HOLDER_H_

#include <sys/types.h>

#include <string>

#include "common/net/endpoint.h"

namespace tidemark::net {

// Returns the process that is listening on `endpoint`'s port, or its parent if it is a forked
// worker. Returns zero if there is none, or if it belongs to another user.
pid_t FindPortHolder(const Endpoint& endpoint);

// Returns "process 12 (nginx)", or "another process" for zero.
std::string DescribeProcess(pid_t pid);

}  // namespace tidemark::net

#endif  // TIDEMARK_NODE_COMMANDS_NETWORK_DEV_PORT_HOLDER_H_
