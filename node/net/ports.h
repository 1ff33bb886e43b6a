// Opens the ports of a node, and finds what its operator should know about who can reach them.
#ifndef TIDEMARK_NODE_NET_PORTS_H_
#define TIDEMARK_NODE_NET_PORTS_H_

#include <functional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "common/net/endpoint.h"
#include "common/net/event_loop.h"

namespace tidemark::net {

struct ClientSide;
struct NetworkOptions;
class Security;
class Signals;

// Each has at least one socket, if the node is to listen there.
struct Ports {
  std::vector<ListeningSocket> clients;
  std::vector<ListeningSocket> peers;
  std::vector<ListeningSocket> http;
  std::vector<ListeningSocket> monitor;
};

// Returns Cancelled if the node is told to stop while a name is looked up. Other errors have an
// exit status. `loop` runs in another thread. `warn` is called by both, also after this has
// returned. `node` is null for a read replica, which has no peers.
absl::StatusOr<Ports> OpenPorts(const ClientSide& options, const NetworkOptions* node,
                                const Security& security, EventLoop* loop, Signals* signals,
                                const std::function<void(std::string)>& warn);

}  // namespace tidemark::net

#endif  // TIDEMARK_NODE_NET_PORTS_H_
