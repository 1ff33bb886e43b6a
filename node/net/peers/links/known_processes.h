// Tracks the processes that have sent a hello under one node name, and their incoming connections.
#ifndef TIDEMARK_NODE_NET_PEERS_LINKS_KNOWN_PROCESSES_H_
#define TIDEMARK_NODE_NET_PEERS_LINKS_KNOWN_PROCESSES_H_

#include <optional>
#include <vector>

#include "node/net/peers/links/link.h"

namespace tidemark::net {

struct KnownProcess {
  bool is_connected() const { return !connections.empty(); }

  PeerProcess process;
  std::optional<Address> address;         // its advertised peer address
  bool has_data = false;                  // as of its last hello
  std::vector<ConnectionId> connections;  // its open connections to this node
};

class KnownProcesses {
 public:
  // Returns the processes, most recently heard first.
  const std::vector<KnownProcess>& all() const { return processes_; }
  // Whether `process` has a connection to this node.
  bool HasConnectionFrom(const PeerProcess& process) const;
  // Returns how many processes have a connection to this node.
  size_t connected_count() const;

  // Records a hello. `id` is the incoming connection, or zero if the hello answered an outgoing
  // one. Returns whether the process is new.
  bool RecordHello(const Hello& hello, ConnectionId id);
  // Removes the connection `id`. Returns false if it is unknown.
  bool RemoveConnection(ConnectionId id);

 private:
  void PruneDisconnected();

  std::vector<KnownProcess> processes_;
};

}  // namespace tidemark::net

#endif  // TIDEMARK_NODE_NET_PEERS_LINKS_KNOWN_PROCESSES_H_
