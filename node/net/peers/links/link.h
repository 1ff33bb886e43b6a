// The connections that a node has made to one process. A link begins when the one for messages is
// answered and ends with it. The others are made to the same place, and anew whenever they break.
#ifndef TIDEMARK_NODE_NET_PEERS_LINKS_LINK_H_
#define TIDEMARK_NODE_NET_PEERS_LINKS_LINK_H_

#include <cstdint>
#include <optional>
#include <vector>

#include "node/net/peers/links/context.h"
#include "node/server/peer_messages.h"

namespace tidemark::net {

// One start of a node. Two that run at the same time may even be the same incarnation.
struct Process {
  Member node;
  raft::BootId boot_id;
  bool operator==(const Process&) const = default;
};
inline Process ProcessOf(const Hello& hello) { return {hello.node, hello.boot_id}; }

class Link {
 public:
  // `theirs` has arrived on `id`, the connection for messages to `target`.
  Link(LinkContext* context, Time now, ConnectionId id, Target target, const Hello& theirs);

  const Process& process() const { return process_; }
  const raft::PeerInfo& info() const { return info_; }
  bool bootstraps() const { return bootstraps_; }
  const Target& target() const { return target_; }
  ConnectionId id() const { return id_; }
  Time begun_at() const { return begun_at_; }

  std::optional<Route> RouteOf(const server::PeerMessage& message) const;

  // Whether `id` is one of its further connections. The next two require that.
  bool HasSide(ConnectionId id) const;
  void SideAnswered(Time now, ConnectionId id);
  void SideFailed(Time now, ConnectionId id);

  Time deadline() const;
  // Makes the calls that are due, and gives up those that have taken too long.
  void Proceed(Time now);
  void End();

 private:
  struct Side {
    Purpose purpose;
    Time due;         // of the next call, or of its answer
    ConnectionId id;  // zero between two calls
    std::optional<Time> answered_at;
    Backoff backoff;
    uint64_t misses = 0;  // calls that were not answered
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
