// A link is this node's set of outgoing connections to one process. It exists from the handshake of
// its main connection until that connection ends. The side connections (snapshots, urgent messages)
// go to the same address, and are reopened when they break.
#ifndef TIDEMARK_NODE_NET_PEERS_LINKS_LINK_H_
#define TIDEMARK_NODE_NET_PEERS_LINKS_LINK_H_

#include <cstdint>
#include <optional>
#include <vector>

#include "node/net/peers/links/context.h"
#include "node/server/peer_messages.h"

namespace tidemark::net {

// Identifies one run of a node's process. `boot_id` is needed because two concurrent runs may have
// the same name and data id (incarnation).
struct Process {
  Member node;
  raft::BootId boot_id;
  bool operator==(const Process&) const = default;
};
inline Process ProcessOf(const Hello& hello) { return {hello.node, hello.boot_id}; }

class Link {
 public:
  // `theirs` is the hello received on `id`, the main connection to `target`.
  Link(LinkContext* context, Time now, ConnectionId id, Target target, const Hello& theirs);

  const Process& process() const { return process_; }
  const raft::PeerInfo& info() const { return info_; }
  bool bootstraps() const { return bootstraps_; }
  const Target& target() const { return target_; }
  ConnectionId id() const { return id_; }
  Time begun_at() const { return begun_at_; }

  std::optional<Route> RouteOf(const server::PeerMessage& message) const;

  // Returns whether `id` is one of the link's connections for snapshots or urgent messages. The
  // next two methods require such an id.
  bool HasSide(ConnectionId id) const;
  void SideAnswered(Time now, ConnectionId id);
  void SideFailed(Time now, ConnectionId id);

  Time deadline() const;
  // Opens the side connections that are due, and abandons attempts that have timed out.
  void Proceed(Time now);
  void End();

 private:
  struct Side {
    Purpose purpose;
    Time due;         // time of the next attempt, or timeout of the current one
    ConnectionId id;  // zero between attempts
    std::optional<Time> answered_at;
    Backoff backoff;
    uint64_t misses = 0;  // connection attempts that got no handshake reply
  };

  Side& SideOf(ConnectionId id);

  LinkContext* context_;
  Process process_;
  raft::PeerInfo info_;
  bool bootstraps_;
  Target target_;
  ConnectionId id_;
  uint8_t version_;
  Time begun_at_;
  std::vector<Side> sides_;
};

}  // namespace tidemark::net

#endif  // TIDEMARK_NODE_NET_PEERS_LINKS_LINK_H_
