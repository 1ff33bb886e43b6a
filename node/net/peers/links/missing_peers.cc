#include "node/net/peers/links/missing_peers.h"

#include <utility>

#include "common/base/concat.h"

namespace tidemark::net {

MissingPeers::MissingPeers(Time now, const std::vector<NodeId>& peers) {
  for (const NodeId& peer : peers) peers_[peer].disconnected_at = now;
}

void MissingPeers::OnConnected(const NodeId& peer, bool may_bootstrap) {
  const auto found = peers_.find(peer);
  if (found != peers_.end()) found->second = {.is_connected = true, .may_bootstrap = may_bootstrap};
}

void MissingPeers::OnDisconnected(Time now, const NodeId& peer, std::string reason) {
  const auto found = peers_.find(peer);
  if (found == peers_.end()) return;
  if (std::exchange(found->second.is_connected, false)) found->second.disconnected_at = now;
  found->second.reason = std::move(reason);
}

Duration MissingPeers::DisconnectedFor(Time now, const NodeId& peer) const {
  const auto found = peers_.find(peer);
  if (found == peers_.end() || found->second.is_connected) return Duration();
  return now - found->second.disconnected_at;
}

std::string MissingPeers::Describe(Time now) const {
  std::string text;
  for (const auto& [id, peer] : peers_) {
    if (peer.is_connected && peer.may_bootstrap) continue;
    ConcatTo(&text, text.empty() ? "" : ", ", id);
    if (peer.is_connected) {
      text += " (it does not bootstrap a cluster)";
      continue;
    }
    const Duration downtime = now - peer.disconnected_at;
    ConcatTo(&text, " (no connection for ", downtime.ToMillis() / 1'000, " s");
    if (!peer.reason.empty()) ConcatTo(&text, ": ", peer.reason);
    text += ")";
  }
  return text;
}

}  // namespace tidemark::net
