// Everything that a node has to do with one name. Several processes may run under it: the member,
// one that was removed, one that is to join, a copy. The node calls the known addresses in turn
// until it has a link to each that it needs, and picks one of the links for each message.
#ifndef TIDEMARK_NODE_NET_PEERS_LINKS_PEER_H_
#define TIDEMARK_NODE_NET_PEERS_LINKS_PEER_H_

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "node/net/peers/links/context.h"
#include "node/net/peers/links/heard.h"
#include "node/net/peers/links/link.h"

namespace tidemark::net {

// Proceed must be called after each change.
class Peer {
 public:
  // Peers with a lower `met` were met earlier.
  Peer(LinkContext* context, NodeId name, uint64_t met);
  ~Peer();

  uint64_t met() const { return met_; }
  bool calls() const { return heard_.callers() > 0; }
  // The other members, as its last answer has named them.
  const std::map<NodeId, std::string>& named() const { return named_; }
  // Whether that answer came from a member of a cluster.
  bool has_cluster() const { return has_cluster_; }
  // Whether the peer can load a snapshot without memory for a second copy of its data, according to
  // its last hello message. Nullopt if the peer has not sent a hello.
  std::optional<bool> loads_in_place() const { return loads_in_place_; }
  // All that are known, the most trusted first.
  std::vector<Address> Addresses() const;

  // This peer is to be called from now on. `told`: where others say that it is.
  void Seek(Time now, std::vector<Address> told);
  // Ends this node's connections to it, and makes no more.
  void Leave();
  // Ends its links. Calls that are under way go on.
  void EndLinks();
  // Ends its connections to this node: all, or those of processes that have no data and are no
  // members.
  void EndIncoming(bool only_of_newcomers);

  ConnectionId Accept(Time now, const Hello& theirs);
  // `problem` is empty if the hello is accepted.
  void Answered(Time now, ConnectionId id, const Hello& theirs, const std::string& problem);
  void Closed(Time now, ConnectionId id, const std::string& reason);

  // Makes the calls that are due, and tells the core and the operator what has changed.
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
  Heard heard_;
  std::map<NodeId, std::string> named_;
  bool has_cluster_ = false;
  std::optional<bool> loads_in_place_;
  std::vector<Link> links_;  // the best one first
  ConnectionId reported_;    // the link of which the core knows; zero if there is none

  bool sought_ = false;
  std::vector<Address> told_;
  std::vector<Attempt> attempts_;
  std::optional<Target> likely_;  // is tried before all others
  uint64_t turn_ = 0;             // says which address is tried next
  Backoff backoff_;
  Time call_at_;  // no call is made earlier

  Time duplicates_report_at_ = Time::Never();
  Time deadline_ = Time::Never();
};

}  // namespace tidemark::net

#endif  // TIDEMARK_NODE_NET_PEERS_LINKS_PEER_H_
