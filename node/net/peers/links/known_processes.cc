#include "node/net/peers/links/known_processes.h"

#include <algorithm>
#include <utility>

namespace tidemark::net {

bool KnownProcesses::Calls(const Process& process) const {
  return std::any_of(processes_.begin(), processes_.end(), [&](const KnownProcess& one) {
    return one.calls() && one.process == process;
  });
}

size_t KnownProcesses::callers() const {
  return static_cast<size_t>(std::count_if(processes_.begin(), processes_.end(),
                                           [](const KnownProcess& one) { return one.calls(); }));
}

bool KnownProcesses::Add(const Hello& hello, ConnectionId id) {
  const Process process = ProcessOf(hello);
  const auto known = std::find_if(processes_.begin(), processes_.end(),
                                  [&](const KnownProcess& one) { return one.process == process; });
  const bool is_new = known == processes_.end();
  if (is_new) {
    processes_.insert(processes_.begin(), KnownProcess{process});
  } else {
    std::rotate(processes_.begin(), known, known + 1);
  }
  KnownProcess& heard = processes_.front();
  const absl::StatusOr<Address> address = ParseAddress(hello.peer_address, kPeerPort);
  if (address.ok()) heard.address = *address;
  heard.has_data = static_cast<bool>(hello.level);
  if (id) heard.connections.push_back(id);
  ForgetSilent();
  return is_new;
}

bool KnownProcesses::Remove(ConnectionId id) {
  size_t removed = 0;
  for (KnownProcess& heard : processes_) removed += std::erase(heard.connections, id);
  ForgetSilent();
  return removed > 0;
}

// Forgets the disconnected processes, except the latest kMaxSilent that have distinct data
// directories (incarnations).
void KnownProcesses::ForgetSilent() {
  constexpr size_t kMaxSilent = 3;
  std::vector<Incarnation> silent;
  for (auto heard = processes_.begin(); heard != processes_.end();) {
    const Incarnation incarnation = heard->process.node.incarnation;
    const bool outdated = std::find(silent.begin(), silent.end(), incarnation) != silent.end();
    if (!heard->calls() && (outdated || silent.size() == kMaxSilent)) {
      heard = processes_.erase(heard);
      continue;
    }
    if (!heard->calls()) silent.push_back(incarnation);
    ++heard;
  }
}

}  // namespace tidemark::net
