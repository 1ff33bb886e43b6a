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

#include "absl/strings/str_cat.h"
#include "verification/simulation/simulation.h"

namespace tidemark::simulation {

// A node without a log would follow whichever cluster calls it first. So there must be none: a
// founder that has not received an entry yet is a member, and still has no log.
bool Simulation::MayForceSecond(const Machine& machine) const {
  if (safety_checker_.configuration() == nullptr || machine.boot_id == 0) return false;
  const auto has_log = [this](const Machine& one) {
    return IsMember(one) && one.disk.durable().last().index;
  };
  return CanLose(machine) && std::all_of(machines_.begin(), machines_.end(), has_log);
}

void Simulation::ForceSecond(Machine* machine, uint32_t ordinal, int64_t span_us) {
  if (!MayForceSecond(*machine)) return;
  if (machine->up()) Stop(machine);
  SimulatedDisk disk = machine->disk.Copy(&chance_);
  std::string problem;
  const bool forced = disk.Force(OwnerOf(*machine), chance_.Next(), &problem).has_value();
  if (!problem.empty())
    safety_checker_.Fail("Durability", absl::StrCat(machine->id, ": ", problem));
  if (!forced) return Start(machine);
  CountPlayed(kSecondCluster);
  LoseDisk(machine);
  machine->disk = std::move(disk);
  machine->is_second_cluster = true;
  Emit(absl::StrCat("the disk of ", machine->id, " becomes a new cluster's, and the others live"));
  Start(machine);
  UndoAfter(span_us, ordinal);
}

void Simulation::EndSecond(Machine* machine) {
  if (!machine->is_second_cluster) return;
  if (machine->up()) Stop(machine);
  LoseDisk(machine);
  machine->is_second_cluster = false;
  clients_.ForgetForeignSession();
  Emit(absl::StrCat(machine->id, " is emptied and returns to its cluster"));
}

// Until it has applied the entry that began its cluster, the node may still say what is true in
// both.
void Simulation::JudgeSecond(const Machine& machine, const Attempt& attempt,
                             const protocol::Reply& reply) {
  const uint32_t cluster = machine.server->raft().cluster().value();
  if (!reply.session || reply.session->cluster != cluster) return;
  clients_.UseForeignSession(*reply.session);
  const std::optional<protocol::Session>& token = attempt.call->token;
  if (!token || token->cluster == cluster) return;
  safety_checker_.Fail("clusters trust no other's sessions",
                       absl::StrCat(machine.id,
                                    ", which is a cluster of its own, has answered a request "
                                    "that carried a session of the other cluster"));
}

}  // namespace tidemark::simulation
