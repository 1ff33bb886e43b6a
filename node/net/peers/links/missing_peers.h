// Tracks which nodes a bootstrap is still waiting for, and why, for log messages.
#ifndef TIDEMARK_NODE_NET_PEERS_LINKS_MISSING_PEERS_H_
#define TIDEMARK_NODE_NET_PEERS_LINKS_MISSING_PEERS_H_

#include <map>
#include <string>
#include <vector>

#include "common/base/time.h"
#include "node/raft/types.h"

namespace tidemark::net {

class MissingPeers {
 public:
  // All `peers` start as disconnected.
  MissingPeers(Time now, const std::vector<NodeId>& peers);

  // OnConnected() and OnDisconnected() ignore nodes that were not passed to the constructor.

  // Records a connection to `peer`. `may_bootstrap` says whether that peer is willing to bootstrap
  // a cluster.
  void OnConnected(const NodeId& peer, bool may_bootstrap);
  // Records that `peer` is unreachable, and why.
  void OnDisconnected(Time now, const NodeId& peer, std::string reason);

  // Returns, for example, "n2 (no connection for 12 s: Connection refused), n3 (it does not
  // bootstrap a cluster)". Returns an empty string if no peer is missing.
  std::string Describe(Time now) const;
  // Returns how long `peer` has been disconnected. Zero if it is connected or unknown.
  Duration DisconnectedFor(Time now, const NodeId& peer) const;

 private:
  struct PeerState {
    bool is_connected = false;
    bool may_bootstrap = false;
    Time disconnected_at;
    std::string reason;
  };

  std::map<NodeId, PeerState> peers_;
};

}  // namespace tidemark::net

#endif  // TIDEMARK_NODE_NET_PEERS_LINKS_MISSING_PEERS_H_
