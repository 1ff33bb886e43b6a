// Chooses the addresses at which the nodes of `serve --dev` listen.
#ifndef TIDEMARK_NODE_NET_DEV_DEV_PORTS_H_
#define TIDEMARK_NODE_NET_DEV_DEV_PORTS_H_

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

// Whether only this machine can reach `address`. Of names, only localhost counts: what any other
// name means may change after this check.
bool IsLoopbackOnly(const Address& address);

// Returns the addresses of each node. Its ports are 10 above those of the node before it, but port
// 0 becomes a free one. Errors have an exit status, and name the process that has a port.
absl::StatusOr<std::vector<DevAddresses>> ChooseDevAddresses(const DevAddresses& first,
                                                             size_t nodes);

}  // namespace tidemark::net

#endif  // TIDEMARK_NODE_NET_DEV_DEV_PORTS_H_
