// The state shared by Links and its helper classes.
#ifndef TIDEMARK_NODE_NET_PEERS_LINKS_CONTEXT_H_
#define TIDEMARK_NODE_NET_PEERS_LINKS_CONTEXT_H_

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>

#include "common/base/random.h"
#include "common/base/time.h"
#include "node/net/peers/links/link_types.h"
#include "node/net/peers/links/missing_peers.h"

namespace tidemark::net {

// Where to connect: an address, and a counter that selects one of the IP addresses to which it
// resolves.
struct DialTarget {
  Address address;
  uint64_t endpoint_index = 0;
};

struct LinkContext {
  bool IsMember(const Member& node) const { return configuration && configuration->Contains(node); }
  bool IsRemoved(const Member& node) const {
    return configuration && configuration->HasRemoved(node);
  }

  ConnectionId RegisterConnection(const NodeId& peer) {
    last_connection_id = last_connection_id.Next();
    peers_by_connection.emplace(last_connection_id, peer);
    return last_connection_id;
  }
  ConnectionId Dial(const NodeId& peer, const DialTarget& target, ConnectionPurpose purpose) {
    DialRequest dial{RegisterConnection(peer), target.address, target.endpoint_index, own_hello};
    dial.hello.to = peer;
    dial.hello.purpose = purpose;
    return output.dials.emplace_back(std::move(dial)).id;
  }
  // Closes the connection, unless it has already ended.
  void CloseConnection(ConnectionId id) {
    if (peers_by_connection.erase(id) > 0) output.closes.push_back(id);
  }
  void Log(logging::Level level, std::string text, std::string kind) {
    output.notices.push_back({{level, std::move(text)}, std::move(kind)});
  }
  // Logs the state of the connection to `peer`.
  void LogConnectionState(const std::string& peer, logging::Notice notice) {
    const std::string kind = notice.subject = "connection to " + peer;
    output.notices.push_back({std::move(notice), kind});
  }

  const LinkOptions options;
  Hello own_hello;
  Random random;
  MissingPeers missing_peers;
  std::optional<raft::Configuration> configuration;
  ConnectionId last_connection_id;
  std::map<ConnectionId, NodeId> peers_by_connection;  // the peer of each open connection
  LinkOutput output;
};

// Exponential backoff for reconnecting. Jitter keeps two nodes that lost contact from retrying in
// lockstep.
class Backoff {
 public:
  Duration NextDelay(Random* random) {
    const int64_t max_us = ExponentialBackoff(kMinDelay, kMaxDelay, failures_++).us;
    return Duration{random->Between(max_us / 2, max_us)};
  }
  // Reports how long a connection stayed open, and resets the backoff if that was long enough. A
  // connection that breaks soon after the handshake counts as a failure.
  void OnConnectionEnded(Duration lifetime) {
    if (lifetime >= kMaxDelay) failures_ = 0;
  }

 private:
  static constexpr Duration kMinDelay = Duration::Millis(20);
  static constexpr Duration kMaxDelay = Duration::Millis(1'000);

  uint64_t failures_ = 0;
};

}  // namespace tidemark::net

#endif  // TIDEMARK_NODE_NET_PEERS_LINKS_CONTEXT_H_
