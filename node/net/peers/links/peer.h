// Manages this node's connections to and from the peer with a given name. Several processes may run
// under that name: the member, a removed one, a joining one, or a copy. This class dials the known
// addresses in turn until it has a link to each process that it needs, and picks one link per
// message.
#ifndef TIDEMARK_NODE_NET_PEERS_LINKS_PEER_H_
#define TIDEMARK_NODE_NET_PEERS_LINKS_PEER_H_

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "node/net/peers/links/context.h"
#include "node/net/peers/links/known_processes.h"
#include "node/net/peers/links/link.h"

namespace tidemark::net {

// The connections to and from one peer. Call Reconcile() after each method that changes the state.
class Peer {
 public:
  // `first_seen_order` is a sequence number: lower means that the peer was seen earlier.
  Peer(LinkContext* context, NodeId name, uint64_t first_seen_order);
  ~Peer();

  uint64_t first_seen_order() const { return first_seen_order_; }
  bool has_incoming_connection() const { return known_processes_.connected_count() > 0; }
  // The other members and their addresses, from the peer's last handshake reply that listed any.
  const std::map<NodeId, std::string>& reported_members() const { return reported_members_; }
  // Whether the peer's last handshake reply showed that it has a cluster's data.
  bool has_cluster() const { return has_cluster_; }
  // Whether the peer can load a snapshot without memory for a second copy of its data, according to
  // its last hello message. Nullopt if the peer has not sent a hello.
  std::optional<bool> loads_in_place() const { return loads_in_place_; }
  // Returns the peer's known addresses, the most trusted first.
  std::vector<Address> Addresses() const;

  // Starts dialing this peer. `configured_addresses` has its configured or reported addresses.
  void StartDialing(Time now, std::vector<Address> configured_addresses);
  // Closes the outgoing connections to this peer, and stops dialing it.
  void StopDialing();
  // Closes the established links to this peer. Connection attempts continue.
  void CloseLinks();
  // Closes this peer's incoming connections. With `only_newcomers`, closes only those of processes
  // that have no data and are not members.
  void CloseIncoming(bool only_newcomers);

  ConnectionId Accept(Time now, const Hello& peer_hello);
  // Handles the hello on an outgoing connection. `problem` is empty if the hello is accepted.
  void OnHelloReply(Time now, ConnectionId id, const Hello& peer_hello, const std::string& problem);
  void OnConnectionClosed(Time now, ConnectionId id, const std::string& reason);

  // Starts the connection attempts that are due, and reports changes to the server and the log.
  void Reconcile(Time now);
  Time deadline() const { return deadline_; }

  std::optional<Route> RouteOf(const server::PeerMessage& message) const;

 private:
  struct DialAttempt {
    ConnectionId id;
    DialTarget target;
    Time times_out_at;
  };
  using LinkIterator = std::vector<Link>::iterator;

  void AddLink(Time now, const DialAttempt& attempt, const Hello& peer_hello);
  void OnLinkLost(Time now, LinkIterator link, const std::string& reason);
  void OnConnectionFailed(Time now, const DialTarget& target, const std::string& reason);
  std::optional<DialAttempt> TakeAttempt(ConnectionId id);
  void CancelAttempts();

  bool HasLinkTo(const PeerProcess& process) const;
  bool NeedsReturnLink() const;
  bool NeedsLinkToMember() const;
  std::optional<DialTarget> NextTarget();
  void DialIfDue(Time now);

  int RankOf(const Link& link) const;
  void SortLinks();
  void ReportBestLink();
  void ReportDuplicateProcesses(Time now);

  LinkContext* const context_;
  const NodeId name_;
  const uint64_t first_seen_order_;
  KnownProcesses known_processes_;
  std::map<NodeId, std::string> reported_members_;
  bool has_cluster_ = false;
  std::optional<bool> loads_in_place_;
  std::vector<Link> links_;  // the best one first
  // The link that was reported to the server as PeerConnected; zero if none.
  ConnectionId reported_link_id_;

  bool should_dial_ = false;
  std::vector<Address> configured_addresses_;
  std::vector<DialAttempt> dial_attempts_;
  std::optional<DialTarget> preferred_target_;  // dialed before all other addresses
  uint64_t rotation_ = 0;                       // round-robin counter over the addresses
  Backoff backoff_;
  Time next_dial_at_;  // earliest time for the next attempt

  Time duplicates_report_at_ = Time::Never();
  Time deadline_ = Time::Never();
};

}  // namespace tidemark::net

#endif  // TIDEMARK_NODE_NET_PEERS_LINKS_PEER_H_
