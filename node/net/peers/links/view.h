// What the rules for links need to know of a node's core.
#ifndef TIDEMARK_NODE_NET_PEERS_LINKS_VIEW_H_
#define TIDEMARK_NODE_NET_PEERS_LINKS_VIEW_H_

#include <cstdint>

#include "node/raft/types.h"
#include "protocol/membership.h"

namespace tidemark::server {
class Server;
}

namespace tidemark::net {

// The pointers are valid until the core's next step.
struct View {
  Member node;
  raft::BootId boot_id;
  ClusterId cluster;
  bool removed = false;     // this node knows that it is no member any more
  bool had_data = false;    // it has put a directory aside, so its --bootstrap is void
  bool has_leader = false;  // it knows one, or needs no other node's vote to become one

  const raft::Configuration* configuration = nullptr;  // the one in force; null if there is none
  const Membership* wanted = nullptr;                  // null stands for an empty one
  // These change whenever the two above do, and are cheaper to compare.
  raft::LogPosition configured_at;
  uint64_t membership_hash = 0;
};

View ViewOf(const server::Server& server);

}  // namespace tidemark::net

#endif  // TIDEMARK_NODE_NET_PEERS_LINKS_VIEW_H_
