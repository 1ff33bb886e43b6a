// Knows which nodes a bootstrap still lacks, and why, so that the operator can be told.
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
  // Nothing is connected to any of `peers` yet.
  MissingPeers(Time now, const std::vector<NodeId>& peers);

  // The next two say nothing of other nodes than `peers`.

  // There is a connection to `peer`. `bootstraps`: it would bootstrap a cluster.
  void Connected(const NodeId& peer, bool bootstraps);
  // There is no connection to `peer`, for this reason.
  void Disconnected(Time now, const NodeId& peer, std::string reason);

  // Returns, for example, "n2 (no connection for 12 s: Connection refused), n3 (it does not
  // bootstrap a cluster)". Returns an empty string if no peer is missing.
  std::string Describe(Time now) const;
  // Returns zero if `peer` is connected or unknown.
  Duration DisconnectedFor(Time now, const NodeId& peer) const;

 private:
  struct Peer {
    bool connected = false;
    bool bootstraps = false;
    Time disconnected_at;
    std::string reason;
  };

  std::map<NodeId, Peer> peers_;
};

}  // namespace tidemark::net

#endif  // TIDEMARK_NODE_NET_PEERS_LINKS_MISSING_PEERS_H_
