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
struct Target {
  Address address;
  uint64_t endpoint = 0;
};

struct LinkContext {
  bool IsMember(const Member& node) const { return configuration && configuration->Names(node); }
  bool IsRemoved(const Member& node) const {
    return configuration && configuration->HasRemoved(node);
  }

  ConnectionId NewConnection(const NodeId& peer) {
    last_id = last_id.Next();
    owners.emplace(last_id, peer);
    return last_id;
  }
  ConnectionId Dial(const NodeId& peer, const Target& target, Purpose purpose) {
    Call call{NewConnection(peer), target.address, target.endpoint, hello};
    call.hello.to = peer;
    call.hello.purpose = purpose;
    return output.calls.emplace_back(std::move(call)).id;
  }
  // Closes the connection, unless it has already ended.
  void End(ConnectionId id) {
    if (owners.erase(id) > 0) output.ends.push_back(id);
  }
  void Log(logging::Level level, std::string text, std::string kind) {
    output.notices.push_back({{level, std::move(text)}, std::move(kind)});
  }
  // Logs the state of the connection to `peer`.
  void LogConnection(const std::string& peer, logging::Notice notice) {
    const std::string kind = notice.subject = "connection to " + peer;
    output.notices.push_back({std::move(notice), kind});
  }

  const LinkOptions options;
  Hello hello;  // this node's hello
  Random random;
  MissingPeers missing;
  std::optional<raft::Configuration> configuration;
  ConnectionId last_id;
  std::map<ConnectionId, NodeId> owners;  // the peer of each open connection
  LinkOutput output;
};

// Exponential backoff for reconnecting. Jitter keeps two nodes that lost contact from retrying in
// lockstep.
class Backoff {
 public:
  Duration Next(Random* random) {
    const int64_t longest = ExponentialBackoff(kShortest, kMax, failures_++).us;
    return Duration{random->Between(longest / 2, longest)};
  }
  // Reports how long a connection stayed open, and resets the backoff if that was long enough. A
  // connection that breaks soon after the handshake counts as a failure.
  void Lasted(Duration open) {
    if (open >= kMax) failures_ = 0;
  }

 private:
  static constexpr Duration kShortest = Duration::Millis(20);
  static constexpr Duration kMax = Duration::Millis(1'000);

  uint64_t failures_ = 0;
};

}  // namespace tidemark::net

#endif  // TIDEMARK_NODE_NET_PEERS_LINKS_CONTEXT_H_
