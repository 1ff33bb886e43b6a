// A node's ports, used to advise clients that connect to the wrong one.
#ifndef TIDEMARK_NODE_NET_CLIENTS_OWN_PORTS_H_
#define TIDEMARK_NODE_NET_CLIENTS_OWN_PORTS_H_

#include <cstdint>
#include <optional>

namespace tidemark::net {

// The port numbers from the flags. Zero means that the system chose the port.
struct OwnPorts {
  uint16_t clients = 0;
  std::optional<uint16_t> http;   // absent without HTTP
  std::optional<uint16_t> peers;  // absent if this process is no member of a cluster
};

}  // namespace tidemark::net

#endif  // TIDEMARK_NODE_NET_CLIENTS_OWN_PORTS_H_
