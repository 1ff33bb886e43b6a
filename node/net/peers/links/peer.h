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

// The connections to and from one peer. Call Proceed() after each method that changes the state.
class Peer {
 public:
  // `met` is a sequence number: lower means that the peer was seen earlier.
  Peer(LinkContext* context, NodeId name, uint64_t met);
  ~Peer();

  uint64_t met() const { return met_; }
  bool calls() const { return known_processes_.callers() > 0; }
  // The other members and their addresses, from the peer's last handshake reply that listed any.
  const std::map<NodeId, std::string>& named() const { return named_; }
  // Whether the peer's last handshake reply showed that it has a cluster's data.
  bool has_cluster() const { return has_cluster_; }
  // Whether the peer can load a snapshot without memory for a second copy of its data, according to
  // its last hello message. Nullopt if the peer has not sent a hello.
  std::optional<bool> loads_in_place() const { return loads_in_place_; }
  // Returns the peer's known addresses, the most trusted first.
  std::vector<Address> Addresses() const;

  // Starts dialing this peer. `told` has its configured or reported addresses.
  void Seek(Time now, std::vector<Address> told);
  // Closes the outgoing connections to this peer, and stops dialing it.
  void Leave();
  // Closes the established links to this peer. Connection attempts continue.
  void EndLinks();
  // Closes this peer's incoming connections. With `only_of_newcomers`, closes only those of
  // processes that have no data and are not members.
  void EndIncoming(bool only_of_newcomers);

  ConnectionId Accept(Time now, const Hello& theirs);
  // Handles the hello on an outgoing connection. `problem` is empty if the hello is accepted.
  void Answered(Time now, ConnectionId id, const Hello& theirs, const std::string& problem);
  void Closed(Time now, ConnectionId id, const std::string& reason);

  // Starts the connection attempts that are due, and reports changes to the server and the log.
  void Proceed(Time now);
  Time deadline() const { return deadline_; }

  std::optional<Route> RouteOf(const server::PeerMessage& message) const;

 private:
  struct Attempt {
    ConnectionId id;
    Target target;
    Time given_up_at;
  };
  using LinkAt = std::vector<Link>::iterator;

  void AddLink(Time now, const Attempt& attempt, const Hello& theirs);
  void LoseLink(Time now, LinkAt link, const std::string& reason);
  void Fail(Time now, const Target& target, const std::string& reason);
  std::optional<Attempt> TakeAttempt(ConnectionId id);
  void EndAttempts();

  bool HasLinkTo(const Process& process) const;
  bool LacksCaller() const;
  bool LacksMember() const;
  std::optional<Target> NextTarget();
  void Search(Time now);

  int RankOf(const Link& link) const;
  void SortLinks();
  void NotifyCore();
  void WatchDuplicates(Time now);

  LinkContext* const context_;
  const NodeId name_;
  const uint64_t met_;
  KnownProcesses known_processes_;
  std::map<NodeId, std::string> named_;
  bool has_cluster_ = false;
  std::optional<bool> loads_in_place_;
  std::vector<Link> links_;  // the best one first
  // The link that was reported to the server as PeerConnected; zero if none.
  ConnectionId reported_;

  bool sought_ = false;
  std::vector<Address> told_;
  std::vector<Attempt> attempts_;
  std::optional<Target> likely_;  // dialed before all other addresses
  uint64_t turn_ = 0;             // round-robin counter over the addresses
  Backoff backoff_;
  Time call_at_;  // earliest time for the next attempt

  Time duplicates_report_at_ = Time::Never();
  Time deadline_ = Time::Never();
};

}  // namespace tidemark::net

#endif  // TIDEMARK_NODE_NET_PEERS_LINKS_PEER_H_
