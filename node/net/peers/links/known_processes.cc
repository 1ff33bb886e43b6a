#include "node/net/peers/links/known_processes.h"

#include <algorithm>
#include <utility>

namespace tidemark::net {

bool KnownProcesses::HasConnectionFrom(const PeerProcess& process) const {
  return std::ranges::any_of(processes_, [&](const KnownProcess& known) {
    return known.is_connected() && known.process == process;
  });
}

size_t KnownProcesses::connected_count() const {
  return static_cast<size_t>(std::ranges::count_if(processes_, &KnownProcess::is_connected));
}

bool KnownProcesses::RecordHello(const Hello& hello, ConnectionId id) {
  const PeerProcess process = ProcessOf(hello);
  const auto known = std::ranges::find(processes_, process, &KnownProcess::process);
  const bool is_new = known == processes_.end();
  if (is_new) {
    processes_.insert(processes_.begin(), KnownProcess{process});
  } else {
    std::rotate(processes_.begin(), known, known + 1);
  }
  KnownProcess& latest = processes_.front();
  const absl::StatusOr<Address> address = ParseAddress(hello.peer_address, kPeerPort);
  if (address.ok()) latest.address = *address;
  latest.has_data = static_cast<bool>(hello.level);
  if (id) latest.connections.push_back(id);
  PruneDisconnected();
  return is_new;
}

bool KnownProcesses::RemoveConnection(ConnectionId id) {
  size_t removed_count = 0;
  for (KnownProcess& known : processes_) removed_count += std::erase(known.connections, id);
  PruneDisconnected();
  return removed_count > 0;
}

// Forgets the disconnected processes, except the latest kMaxDisconnected that have distinct data
// directories (incarnations).
void KnownProcesses::PruneDisconnected() {
  constexpr size_t kMaxDisconnected = 3;
  std::vector<Incarnation> kept_incarnations;
  for (auto known = processes_.begin(); known != processes_.end();) {
    const Incarnation incarnation = known->process.node.incarnation;
    const bool is_duplicate = std::ranges::contains(kept_incarnations, incarnation);
    if (!known->is_connected() && (is_duplicate || kept_incarnations.size() == kMaxDisconnected)) {
      known = processes_.erase(known);
      continue;
    }
    if (!known->is_connected()) kept_incarnations.push_back(incarnation);
    ++known;
  }
}

}  // namespace tidemark::net
