// What goes into the rules for links (links.h), and what comes out.
#ifndef TIDEMARK_NODE_NET_PEERS_LINKS_LINK_TYPES_H_
#define TIDEMARK_NODE_NET_PEERS_LINKS_LINK_TYPES_H_

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "common/base/strong.h"
#include "common/base/time.h"
#include "common/net/address.h"
#include "node/logging/notice.h"
#include "node/net/peers/hello.h"
#include "node/raft/types.h"
#include "node/server/io.h"

namespace tidemark::net {

// A node's number for one of its connections. It is never used again, and never zero.
using ConnectionId = Strong<struct ConnectionIdTag>;

// How long connecting and exchanging hellos may take. With TLS these are up to four round trips,
// each of which may take a second, and a packet may be lost.
inline constexpr Duration kHandshakeTimeout = Duration::Millis(10'000);

struct LinkOptions {
  // What the flags and the program say: versions, node_ids, the two addresses, bootstraps,
  // newest_level, learners and replaces. The rest is filled in.
  Hello hello;
  std::map<NodeId, Address> cluster;  // --cluster
  // The cluster that this node is to join, and the only one whose messages it takes.
  std::optional<ClusterId> join;
  Duration handshake_timeout = kHandshakeTimeout;
};

// Connect to `address` and say `hello`. Then call Answered or Closed, or neither if nothing comes.
struct Call {
  ConnectionId id;
  Address address;
  // If the address stands for several endpoints, the one with this number modulo their count.
  uint64_t endpoint = 0;
  Hello hello;
};

struct Greeting {
  Hello answer;
  ConnectionId id;  // zero if the answer is a refusal: the connection ends once that is sent
};

struct Route {
  ConnectionId id;
  uint8_t version = 0;  // of the frames
};

// For `kind` see logging::Repetitions::Take.
struct LinkNotice {
  logging::Notice notice;
  std::string kind;
};

struct LinkOutput {
  bool empty() const { return calls.empty() && ends.empty() && inputs.empty() && notices.empty(); }

  std::vector<Call> calls;
  // Connections of either direction that are to be closed, after `calls` is carried out.
  std::vector<ConnectionId> ends;
  std::vector<server::Input> inputs;  // for the core: PeerConnected and PeerDisconnected
  std::vector<LinkNotice> notices;
};

}  // namespace tidemark::net

#endif  // TIDEMARK_NODE_NET_PEERS_LINKS_LINK_TYPES_H_
