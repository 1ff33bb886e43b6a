// The rules for addresses, hellos and links (docs/internals/network.md, peers): whom a node calls
// and where, whose hello it accepts, which connection carries a message, and what the core is told.
// No I/O happens here: `node serve` carries the output out with sockets, and the simulator without.
//
// A connection carries messages in one direction, from the node that has called. It begins so:
//
//   the caller                                        the node that listens at the address
//   Output::calls       ──── Call::hello ────▶        Greeted
//   Answered            ◀─── Greeting::answer ────
//   RouteOf             ──── messages ────▶           ReasonToClose, and then the core
//
// Each side has its own number for the connection, and calls Closed when it breaks.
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
#include "node/net/peers/hello.h"
#include "node/net/peers/links/link_types.h"
#include "node/net/peers/links/view.h"
#include "node/server/peer_messages.h"

namespace tidemark::net {

class Fence;
class Peer;
struct LinkContext;

class Links {
 public:
  // No more nodes than this are called only because they have said hello. Without TLS between
  // nodes anybody may do that under many names, and each costs connections.
  static constexpr size_t kMaxStrangers = 16;

  // `seed` is for the pauses between calls. Update must be called before anything else.
  Links(LinkOptions options, Time now, uint64_t seed);
  ~Links();
  Links(const Links&) = delete;
  Links& operator=(const Links&) = delete;

  // To be called after each step of the core. It is cheap if nothing has changed.
  void Update(Time now, const View& view);
  // When to call PassDeadline.
  Time deadline() const { return deadline_; }
  void PassDeadline(Time now);

  // Somebody has called this node and said hello. If `refusal_text` is not empty, it is refused
  // with these words, as for a certificate of another name.
  Greeting Greeted(Time now, const Hello& theirs, const std::string& refusal_text = "");
  // A call of this node was answered. The next two may name connections that have ended.
  void Answered(Time now, ConnectionId id, const Hello& theirs,
                const std::string& refusal_text = "");
  // A call has failed, or a connection in either direction has broken. `reason` is for the log.
  void Closed(Time now, ConnectionId id, const std::string& reason);

  // Returns nullopt if the message is to be dropped.
  std::optional<Route> RouteOf(const server::PeerMessage& message) const;

  // What the calls above have caused. The caller carries it out and empties it.
  LinkOutput* output();

  // Says which nodes of --cluster a bootstrap lacks, and why; empty if there are none.
  std::string DescribeMissing(Time now) const;
  // Returns zero if `peer` is connected, or is not in --cluster.
  Duration DisconnectedFor(Time now, const NodeId& peer) const;
  // Whether members of a cluster have answered, and none has named this node as another member.
  bool IsUnlisted() const;
  // Whether all members, including this node, can load a snapshot without memory for a second copy
  // of the data. Nullopt if the answer depends on a member that has not sent its hello message
  // since this node started.
  std::optional<bool> AllLoadInPlace() const;
  // Says which cluster has replaced this node's; empty unless the node is fenced (fence.h).
  const std::string& WhyFenced() const;

 private:
  using Addresses = std::map<NodeId, std::vector<Address>>;

  void AdoptView(Time now, const View& view);
  // Returns whether the connections that were made with the former hello may stay.
  bool UpdateHello(const View& view);
  // Returns the nodes to which this one may have to send something, whether they call it or not,
  // and where others say that they are.
  Addresses KnownPeers() const;
  // Decides who is called, and forgets who is neither known nor connected.
  void ChoosePeers(Time now);
  // Brings the members in the hello up to date. Returns whether they have changed.
  bool NameMembers();
  Peer& Meet(const NodeId& name);
  // Shows the fence a hello that fits its certificate, and ends what a fenced node must not have.
  void CheckFence(Time now, const Hello& theirs);
  void UpdateDeadline();

  const std::unique_ptr<LinkContext> context_;
  const std::unique_ptr<Fence> fence_;
  std::optional<View> view_;  // the last one, without its pointers
  Membership wanted_;
  std::map<NodeId, std::unique_ptr<Peer>> peers_;
  uint64_t met_ = 0;  // counts the names
  Time deadline_ = Time::Never();
};

// Returns why a connection must be closed if a message with `header` arrives on it, or an empty
// string. `caller` has said hello there, and `join` is that of LinkOptions.
std::string ReasonToClose(const Member& caller, const raft::Header& header,
                          std::optional<ClusterId> join);

}  // namespace tidemark::net

#endif  // TIDEMARK_NODE_NET_PEERS_LINKS_LINKS_H_
