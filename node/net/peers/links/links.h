// The policy for peer connections (docs/internals/network.md, peers): which addresses a node dials,
// whose hello it accepts, which connection carries a message, and what is reported to the server.
// It does no I/O: `node serve` performs its output with sockets, and the simulator without.
//
// A connection carries messages in one direction, from the node that dialed. Its handshake is:
//
//   the node that dials                                   the node that listens at the address
//   LinkOutput::dials   ──── DialRequest::hello ────▶     OnIncomingHello
//   OnHelloReply        ◀─── HelloReply::hello ──────
//   RouteOf             ──── messages ──────────────▶     ReasonToClose, and then the server
//
// Each side has its own id for the connection, and calls OnConnectionClosed when it breaks.
#ifndef TIDEMARK_NODE_NET_PEERS_LINKS_LINKS_H_
#define TIDEMARK_NODE_NET_PEERS_LINKS_LINKS_H_

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "common/base/time.h"
#include "common/net/address.h"
#include "node/net/hello/hello.h"
#include "node/net/peers/links/link_types.h"
#include "node/net/peers/links/server_view.h"
#include "node/server/peer_messages.h"

namespace tidemark::net {

class Fence;
class Peer;
struct LinkContext;

class Links {
 public:
  // The most unknown nodes that this node connects back to. Without peer TLS, anybody can connect
  // under many names, and each name costs connections.
  static constexpr size_t kMaxUnknownPeers = 16;

  // `seed` randomizes the reconnect backoff. Update() must be called before anything else.
  Links(LinkOptions options, Time now, uint64_t seed);
  ~Links();
  Links(const Links&) = delete;
  Links& operator=(const Links&) = delete;

  // Call after each step of the server. It is cheap if nothing has changed.
  void Update(Time now, const ServerView& view);
  // When to call ProcessTimeouts.
  Time deadline() const { return deadline_; }
  void ProcessTimeouts(Time now);

  // Handles the hello on an incoming connection. A non-empty `refusal_text` (as for a mismatched
  // certificate) refuses the connection with that text.
  HelloReply OnIncomingHello(Time now, const Hello& peer_hello,
                             const std::string& refusal_text = "");
  // Handles the hello on an outgoing connection. This method and OnConnectionClosed() accept ids of
  // connections that have already ended.
  void OnHelloReply(Time now, ConnectionId id, const Hello& peer_hello,
                    const std::string& refusal_text = "");
  // Reports that a connection attempt failed, or that a connection in either direction broke.
  // `reason` is for the log.
  void OnConnectionClosed(Time now, ConnectionId id, const std::string& reason);

  // Returns the connection for `message`, or nullopt if the message should be dropped.
  std::optional<Route> RouteOf(const server::PeerMessage& message) const;

  // Returns the pending actions. The caller performs and clears them.
  LinkOutput* output();

  // Describes which nodes of --cluster a bootstrap is waiting for, and why. Empty if there are
  // none.
  std::string DescribeMissingPeers(Time now) const;
  // Returns how long `peer` has been disconnected. Zero if it is connected, or is not in --cluster.
  Duration DisconnectedFor(Time now, const NodeId& peer) const;
  // Returns whether members of a cluster have answered, and none of them lists this node as a
  // member.
  bool IsUnlisted() const;
  // Whether all members, including this node, can load a snapshot without memory for a second copy
  // of the data. Nullopt if that is unknown, because a member has not sent a handshake yet.
  std::optional<bool> AllLoadInPlace() const;
  // Returns why this node refuses all peers after its cluster was replaced (fence.h), or an empty
  // string if it does not.
  const std::string& FenceReason() const;

 private:
  using AddressesByNode = std::map<NodeId, std::vector<Address>>;

  void ApplyView(Time now, const ServerView& view);
  // Updates this node's handshake message from `view`. Returns whether the connections made with
  // the old one may stay open.
  bool UpdateOwnHello(const ServerView& view);
  // Returns the nodes that this node may need to send to, with their configured or reported
  // addresses.
  AddressesByNode KnownPeers() const;
  // Decides which peers to dial, and forgets those that are neither known nor connected.
  void ChoosePeers(Time now);
  // Updates the member list in this node's hello. Returns whether it changed.
  bool UpdateHelloMembers();
  Peer& FindOrAddPeer(const NodeId& name);
  // Closes the peer connections if the authenticated handshake `peer_hello` shows that this node's
  // cluster was replaced (fence.h).
  void CheckFence(Time now, const Hello& peer_hello);
  void UpdateDeadline();

  const std::unique_ptr<LinkContext> context_;
  const std::unique_ptr<Fence> fence_;
  std::optional<ServerView> view_;  // the last ServerView, with its pointers nulled
  Membership target_membership_;
  std::map<NodeId, std::unique_ptr<Peer>> peers_;
  uint64_t peers_created_ = 0;  // how many Peer objects were created
  Time deadline_ = Time::Never();
};

// Returns why a connection must be closed if a message with `header` arrives on it, or an empty
// string. `sender` is the node that sent the connection's hello, and `join_cluster` is
// LinkOptions::join_cluster.
std::string ReasonToClose(const Member& sender, const raft::Header& header,
                          std::optional<ClusterId> join_cluster);

}  // namespace tidemark::net

#endif  // TIDEMARK_NODE_NET_PEERS_LINKS_LINKS_H_
