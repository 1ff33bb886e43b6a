// A cluster that begins at level 1. Its nodes are updated one after the other while clients work,
// and then its leader raises the level.
#include "common/base/concat.h"
#include "verification/simulation/simulation.h"
#include "verification/simulation/units.h"

namespace tidemark::simulation {

void Simulation::ContinueUpgrade() {
  events_.Push(now_us_ + 300 * kMillisecondUs, EventKind::kUpgrade, 0, 0);
  // A founder without hellos takes all others to run its own program.
  if (safety_checker_.configuration() == nullptr) return;
  for (Machine& machine : machines_) {
    if (machine.newest_level == raft::kNewestLevel) continue;
    // A restart is a fault. Hellos go on, because a write may wait for a raise that was lost.
    if (phase_ != Phase::kFaults) return;
    machine.newest_level = raft::kNewestLevel;
    RecordFaultEvent(Concat(machine.id, " gets the new program"));
    if (machine.is_up()) return CrashAndRestart(&machine);
  }
  const int leader = FindLeader();
  if (leader < 0 || safety_checker_.configuration()->level == raft::kNewestLevel) return;
  // Only a hello tells a peer's level.
  for (const Machine& peer : machines_) {
    if (!peer.is_up() || peer.number == leader || peer.is_in_second_cluster) continue;
    DeliverInput(&machines_[static_cast<size_t>(leader)],
                 server::PeerConnected{{.node = peer.member(), .newest_level = peer.newest_level}});
  }
}

}  // namespace tidemark::simulation
