// Chooses the addresses at which the nodes of `serve --dev` listen.
#ifndef TIDEMARK_NODE_COMMANDS_NETWORK_DEV_DEV_PORTS_H_
#define TIDEMARK_NODE_COMMANDS_NETWORK_DEV_DEV_PORTS_H_

#include <cstddef>
#include <vector>

#include "absl/status/statusor.h"
#include "common/net/address.h"

namespace tidemark::net {

struct DevAddresses {
  Address clients;
  Address peers;
  Address http;
};

// Returns whether only this machine can reach `address`. The only host name accepted is localhost,
// because other names may resolve differently later.
bool IsLoopbackOnly(const Address& address);

// Returns each node's addresses. Each node's ports are 10 above the previous node's; port 0 picks a
// free port. Errors carry an exit status, and name the process that holds a busy port.
absl::StatusOr<std::vector<DevAddresses>> ChooseDevAddresses(const DevAddresses& first,
                                                             size_t node_count);

}  // namespace tidemark::net

#endif  // TIDEMARK_NODE_COMMANDS_NETWORK_DEV_DEV_PORTS_H_
