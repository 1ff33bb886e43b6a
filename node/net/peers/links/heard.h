// The processes that have said hello under one name, and the connections that they have made.
#ifndef TIDEMARK_NODE_NET_PEERS_LINKS_HEARD_H_
#define TIDEMARK_NODE_NET_PEERS_LINKS_HEARD_H_

#include <optional>
#include <vector>

#include "node/net/peers/links/link.h"

namespace tidemark::net {

struct HeardProcess {
  bool calls() const { return !connections.empty(); }

  Process process;
  std::optional<Address> address;         // where it says that others reach it
  bool has_data = false;                  // when it said so
  std::vector<ConnectionId> connections;  // open, and made by it
};

class Heard {
 public:
  // The one that was heard last comes first.
  const std::vector<HeardProcess>& all() const { return processes_; }
  // Whether `process` has a connection to this node.
  bool Calls(const Process& process) const;
  // How many have one.
  size_t callers() const;

  // `id` is the connection that the process has made; zero if it has answered a call. Returns
  // whether the process is a new one.
  bool Add(const Hello& hello, ConnectionId id);
  // Returns false if `id` is none of their connections.
  bool Remove(ConnectionId id);

 private:
  void ForgetSilent();

  std::vector<HeardProcess> processes_;
};

}  // namespace tidemark::net

#endif  // TIDEMARK_NODE_NET_PEERS_LINKS_HEARD_H_
