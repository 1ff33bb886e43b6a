// The options of a node that clients and peers reach over a network.
#ifndef TIDEMARK_NODE_SERVE_NETWORK_OPTIONS_H_
#define TIDEMARK_NODE_SERVE_NETWORK_OPTIONS_H_

#include <cstdint>
#include <functional>
#include <map>
#include <optional>

#include "absl/time/time.h"
#include "node/host/node_starter.h"
#include "node/net/peers/peer_context.h"
#include "node/serve/driver.h"
#include "node/server/options.h"

namespace tidemark::net {

struct NetworkOptions : ClientServingOptions {
  // Whether the node may drop its data to make room for a received snapshot. This needs a data
  // directory, from which the node can recover its data if the load fails.
  bool loads_in_place() const { return data_capacity && !start.directory.empty(); }

  // The nodes' peer addresses by id, including this node's. For a bootstrap the map must list all
  // nodes; otherwise a subset is enough.
  std::map<NodeId, Address> cluster;
  Address peer_listen;
  PeerOptions peers;
  server::Options server;
  host::StartOptions start;
  std::optional<absl::Time> bootstrap_until;
  bool has_other_data = false;  // another node's data keeps this one from bootstrapping
  // Returns the data capacity for the MemoryGuard. Null disables the guard.
  std::function<uint64_t(uint64_t extra_message_bytes)> data_capacity;
  // Whether the history of recent changes (kept for watchers) may grow beyond change_history_bytes.
  // The MemoryGuard decides how far.
  bool history_may_grow = false;
};

}  // namespace tidemark::net

#endif  // TIDEMARK_NODE_SERVE_NETWORK_OPTIONS_H_
