// Operators take one machine for the only survivor and force a new cluster on its disk, although
// the other members live. Both clusters then have the same history up to some entry. Their nodes
// call each other, and clients carry sessions from one to the other.
//
// The safety checks and the clients know only the old cluster, for which that machine has lost its
// disk. Nothing that it answers reaches a client. Later it is emptied and becomes a member again.
#include <algorithm>
#include <optional>
#include <string>
#include <utility>

#include "common/base/concat.h"
#include "verification/simulation/simulation.h"

namespace tidemark::simulation {

// A node without a log would follow whichever cluster calls it first. So there must be none: a
// founder that has not received an entry yet is a member, and still has no log.
bool Simulation::MayForceSecondCluster(const Machine& machine) const {
  if (safety_checker_.configuration() == nullptr || machine.boot_id == 0) return false;
  const auto has_log = [this](const Machine& other) {
    return IsMember(other) && other.disk.durable().last().index;
  };
  return CanTolerateLossOf(machine) && std::ranges::all_of(machines_, has_log);
}

void Simulation::InjectSecondCluster(Machine* machine, uint32_t ordinal, int64_t duration_us) {
  if (!MayForceSecondCluster(*machine)) return;
  if (machine->is_up()) StopNode(machine);
  SimulatedDisk disk = machine->disk.CrashedCopy(&random_);
  std::string problem;
  const bool was_forced =
      disk.ForceNewCluster(OwnerOf(*machine), random_.Next(), &problem).has_value();
  if (!problem.empty()) {
    safety_checker_.RecordViolation("Durability", Concat(machine->id, ": ", problem));
  }
  if (!was_forced) return StartNode(machine);
  CountFault(kSecondCluster);
  WipeDisk(machine);
  machine->disk = std::move(disk);
  machine->is_in_second_cluster = true;
  RecordFaultEvent(
      Concat("the disk of ", machine->id, " becomes a new cluster's, and the others live"));
  StartNode(machine);
  ScheduleFaultTimer(duration_us, ordinal);
}

void Simulation::EndSecondCluster(Machine* machine) {
  if (!machine->is_in_second_cluster) return;
  if (machine->is_up()) StopNode(machine);
  WipeDisk(machine);
  machine->is_in_second_cluster = false;
  clients_.ForgetForeignSession();
  RecordFaultEvent(Concat(machine->id, " is emptied and returns to its cluster"));
}

// Until it has applied the entry that began its cluster, the node may still say what is true in
// both.
void Simulation::CheckSecondClusterReply(const Machine& machine, const Attempt& attempt,
                                         const protocol::Reply& reply) {
  const uint32_t cluster = machine.server->raft().cluster().value();
  if (!reply.session || reply.session->cluster != cluster) return;
  clients_.UseForeignSession(*reply.session);
  const std::optional<protocol::Session>& token = attempt.call->token;
  if (!token || token->cluster == cluster) return;
  safety_checker_.RecordViolation("clusters trust no other's sessions",
                                  Concat(machine.id,
                                         ", which is a cluster of its own, has answered a request "
                                         "that carried a session of the other cluster"));
}

}  // namespace tidemark::simulation
