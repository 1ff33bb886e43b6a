// A fault that lets processes move to other addresses, come back at old ones, and run twice under
// one name.
//
// A second process of a name runs on a spare machine. Clients do not know it, and the simulator
// counts its disk as lost, but it takes part in consensus as far as the others let it.
#include <algorithm>
#include <iterator>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "verification/simulation/chance.h"
#include "verification/simulation/machines/connections.h"
#include "verification/simulation/simulation.h"
#include "verification/simulation/units.h"

namespace tidemark::simulation {
namespace {

// So few that a host is often one which another name had before.
constexpr int kHosts = kMaxNodes + 3;
constexpr int64_t kMaxAbsenceMs = 3'000;

}  // namespace

void Simulation::DoMove(Machine* machine, Random* random) {
  if (machine->is_spare || machine->boot_id == 0 || safety_checker_.configuration() == nullptr)
    return;
  CountPlayed(kMoves);
  const int64_t roll = random->Between(0, 99);
  const int64_t span_us = random->Between(1, kMaxAbsenceMs) * kMs;
  const bool may_be_lost = IsMember(*machine) && CanLose(*machine);
  if (may_be_lost && roll < 45) return ReplaceMachine(machine, span_us, random);
  if (may_be_lost && roll < 55) return StartDuplicate(*machine, random);
  // While a process is away, the others look for its name at all addresses that they know.
  const Machine& spare = machines_[static_cast<size_t>(plan_.nodes)];
  if (!spare.gave_up && ChancePercent(random, 50))
    machine = &machines_[static_cast<size_t>(MachineNumber(spare.id))];
  if (machine->up()) Crash(machine);
  if (ChancePercent(random, 50)) GiveHost(machine, /*knows_all=*/true, random);
  LaunchAfter(ChancePercent(random, 50) ? span_us : 0, *machine);
}

// An empty node takes the name at another address. The old machine boots again later.
void Simulation::ReplaceMachine(Machine* machine, int64_t span_us, Random* random) {
  if (machine->up()) Crash(machine);
  LaunchAfter(span_us, *KeepFormer(machine, random));
  machine->joins = true;
  GiveHost(machine, /*knows_all=*/ChancePercent(random, 50), random);
  Emit(absl::StrCat(machine->id, " starts with an empty disk"));
  Start(machine);
}

// Somebody starts an empty node under the name of a member that runs.
void Simulation::StartDuplicate(const Machine& machine, Random* random) {
  Machine* const spare = TakeSpare(random);
  spare->id = machine.id;
  spare->joins = true;
  GiveHost(spare, /*knows_all=*/true, random);
  Emit(absl::StrCat("a second ", spare->id, " starts with an empty disk"));
  Start(spare);
}

// The machine loses its disk to a spare one, which also gets its address and its flags.
Machine* Simulation::KeepFormer(Machine* machine, Random* random) {
  Machine* const spare = TakeSpare(random);
  spare->id = machine->id;
  spare->joins = machine->joins;
  spare->host_number = machine->host_number;
  spare->notified_hosts = machine->notified_hosts;
  LoseDisk(machine);
  spare->disk = std::move(lost_disks_.back().second);
  lost_disks_.pop_back();
  Emit(absl::StrCat("the former ", spare->id, " stays at ", AddressOf(spare->host_number)));
  return spare;
}

Machine* Simulation::TakeSpare(Random* random) {
  const int64_t number = random->Between(plan_.nodes, std::ssize(machines_) - 1);
  Machine* const spare = &machines_[static_cast<size_t>(number)];
  Retire(spare);
  spare->gave_up = false;
  return spare;
}

void Simulation::Retire(Machine* spare) {
  if (spare->gave_up) return;
  Emit(absl::StrCat("the ", spare->id, " at ", AddressOf(spare->host_number), " ends for good"));
  if (spare->up()) Stop(spare);
  LoseDisk(spare);
  spare->gave_up = true;
  spare->host_number = -1;
}

// Gives the machine a free address, and its --cluster. Of any two nodes, the one that was placed
// later can then call the other. Unless it `knows_all`, it is told of one member only.
void Simulation::GiveHost(Machine* machine, bool knows_all, Random* random) {
  std::vector<int> free;
  for (int host = 0; host < kHosts; ++host) {
    const auto has = [host](const Machine& one) { return one.host_number == host; };
    if (std::none_of(machines_.begin(), machines_.end(), has)) free.push_back(host);
  }
  const bool returns =
      std::count(free.begin(), free.end(), machine->number) > 0 && ChancePercent(random, 40);
  machine->host_number = returns
                             ? machine->number
                             : free[static_cast<size_t>(random->Between(0, std::ssize(free) - 1))];
  NotifyHosts(machine);
  machine->knows_all = knows_all;
  if (!knows_all) {
    const int step = static_cast<int>(random->Between(1, std::max(1, plan_.founders - 1)));
    const int known = (machine->number + step) % plan_.founders;
    std::erase_if(machine->notified_hosts, [&](const auto& reported) {
      return reported.first != machine->id && MachineNumber(reported.first) != known;
    });
  }
  Emit(absl::StrCat(machine->id, " moves to ", AddressOf(machine->host_number)));
}

void Simulation::NotifyHosts(Machine* machine) const {
  machine->notified_hosts.clear();
  for (const Machine& other : machines_) {
    if (!other.is_spare && other.host_number >= 0)
      machine->notified_hosts[other.id] = other.host_number;
  }
  machine->notified_hosts[machine->id] = machine->host_number;
  machine->knows_all = true;
}

// After the faults, second processes run and can reach everybody. Only one that holds its name's
// place is stopped, because clients need that name's own machine.
void Simulation::ReconcileSpares() {
  for (Machine& spare : machines_) {
    if (!spare.is_spare || spare.gave_up) continue;
    IsPerhapsMember(spare) ? Retire(&spare) : StartAgain(&spare);
  }
}

// A process whose log does not name it says nothing, so nobody can answer it.
void Simulation::JudgeSpares() {
  for (const Machine& spare : machines_) {
    if (!spare.is_spare || !spare.up() || !safety_checker_.WasRemoved(spare.member())) continue;
    const raft::Raft& raft = spare.server->raft();
    const raft::Configuration* const own = raft.log().configuration();
    if (raft.removed_at() || own == nullptr || !own->Names(raft.self())) continue;
    for (const Machine& member : machines_) {
      const raft::ConfiguredMember* const known = own->Find(member.id);
      const bool asked = known != nullptr && known->votes() && IsMember(member) &&
                         healed_[static_cast<size_t>(member.number)];
      if (!asked || !connections_->Reaches(spare, member)) continue;
      safety_checker_.Fail("liveness",
                           absl::StrCat("the former ", spare.id, " is connected to ", member.id,
                                        ", but is not told that it was removed"));
    }
  }
}

}  // namespace tidemark::simulation
