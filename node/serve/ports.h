// Opens a node's listening ports, and warns if they are too exposed or unreachable.
#ifndef TIDEMARK_NODE_SERVE_PORTS_H_
#define TIDEMARK_NODE_SERVE_PORTS_H_

#include <functional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "common/net/endpoint.h"
#include "common/net/event_loop.h"

namespace tidemark::net {

struct ClientServingOptions;
struct NetworkOptions;
class Security;

// The listening sockets by purpose. A list is empty only if that port is not configured.
struct Ports {
  std::vector<ListeningSocket> clients;
  std::vector<ListeningSocket> peers;
  std::vector<ListeningSocket> http;
  std::vector<ListeningSocket> monitor;
};

// Opens all ports. Errors carry an exit status. `loop` runs in another thread. Both threads call
// `warn`, possibly after this returns. `node_options` is null for a read replica, which has no
// peers.
absl::StatusOr<Ports> OpenPorts(const ClientServingOptions& options,
                                const NetworkOptions* node_options, const Security& security,
                                EventLoop* loop, const std::function<void(std::string)>& warn);

}  // namespace tidemark::net

#endif  // TIDEMARK_NODE_SERVE_PORTS_H_
