#include "node/net/peers/links/missing_peers.h"

#include <utility>

#include "common/base/concat.h"

namespace tidemark::net {

MissingPeers::MissingPeers(Time now, const std::vector<NodeId>& peers) {
  for (const NodeId& peer : peers) peers_[peer].disconnected_at = now;
}

void MissingPeers::Connected(const NodeId& peer, bool bootstraps) {
  const auto found = peers_.find(peer);
  if (found != peers_.end()) found->second = {.connected = true, .bootstraps = bootstraps};
}

void MissingPeers::Disconnected(Time now, const NodeId& peer, std::string reason) {
  const auto found = peers_.find(peer);
  if (found == peers_.end()) return;
  if (std::exchange(found->second.connected, false)) found->second.disconnected_at = now;
  found->second.reason = std::move(reason);
}

Duration MissingPeers::DisconnectedFor(Time now, const NodeId& peer) const {
  const auto found = peers_.find(peer);
  if (found == peers_.end() || found->second.connected) return Duration();
  return now - found->second.disconnected_at;
}

std::string MissingPeers::Describe(Time now) const {
  std::string text;
  for (const auto& [id, peer] : peers_) {
    if (peer.connected && peer.bootstraps) continue;
    ConcatTo(&text, text.empty() ? "" : ", ", id);
    if (peer.connected) {
      text += " (it does not bootstrap a cluster)";
      continue;
    }
    const Duration missing = now - peer.disconnected_at;
    ConcatTo(&text, " (no connection for ", missing.ToMillis() / 1'000, " s");
    if (!peer.reason.empty()) ConcatTo(&text, ": ", peer.reason);
    text += ")";
  }
  return text;
}

}  // namespace tidemark::net
