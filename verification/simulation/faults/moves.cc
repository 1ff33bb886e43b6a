// A fault that lets processes move to other addresses, come back at old ones, and run twice under
// one name.
//
// A second process of a name runs on a spare machine. Clients do not know it, and the simulator
// counts its disk as lost, but it takes part in consensus as far as the others let it.
#include <algorithm>
#include <iterator>
#include <utility>
#include <vector>

#include "common/base/concat.h"
#include "verification/simulation/chance.h"
#include "verification/simulation/machines/connections.h"
#include "verification/simulation/simulation.h"
#include "verification/simulation/units.h"

namespace tidemark::simulation {
namespace {

// There are so few addresses that a node often gets one that another node had before.
constexpr int kAddressCount = kMaxNodes + 3;
constexpr int64_t kMaxAbsenceMs = 3'000;

}  // namespace

void Simulation::InjectMove(Machine* machine, Random* random) {
  if (machine->is_spare || machine->boot_id == 0 || safety_checker_.configuration() == nullptr) {
    return;
  }
  CountFault(kMoves);
  const int64_t roll = random->Between(0, 99);
  const int64_t duration_us = random->Between(1, kMaxAbsenceMs) * kMillisecondUs;
  const bool may_be_lost = IsMember(*machine) && CanTolerateLossOf(*machine);
  if (may_be_lost && roll < 45) return ReplaceMachine(machine, duration_us, random);
  if (may_be_lost && roll < 55) return StartDuplicate(*machine, random);
  // While a process is away, the others look for its name at all addresses that they know.
  const Machine& spare = machines_[static_cast<size_t>(plan_.node_count)];
  if (!spare.is_out_of_service && ChancePercent(random, 50)) {
    machine = &machines_[static_cast<size_t>(MachineNumber(spare.id))];
  }
  if (machine->is_up()) Crash(machine);
  if (ChancePercent(random, 50)) AssignAddress(machine, /*knows_all_addresses=*/true, random);
  ScheduleRestart(ChancePercent(random, 50) ? duration_us : 0, *machine);
}

// An empty node takes the name at another address. The old machine boots again later.
void Simulation::ReplaceMachine(Machine* machine, int64_t duration_us, Random* random) {
  if (machine->is_up()) Crash(machine);
  ScheduleRestart(duration_us, *MoveDiskToSpare(machine, random));
  machine->joins_existing_cluster = true;
  AssignAddress(machine, /*knows_all_addresses=*/ChancePercent(random, 50), random);
  RecordFaultEvent(Concat(machine->id, " starts with an empty disk"));
  StartNode(machine);
}

// Somebody starts an empty node under the name of a member that runs.
void Simulation::StartDuplicate(const Machine& machine, Random* random) {
  Machine* const spare = TakeSpare(random);
  spare->id = machine.id;
  spare->joins_existing_cluster = true;
  AssignAddress(spare, /*knows_all_addresses=*/true, random);
  RecordFaultEvent(Concat("a second ", spare->id, " starts with an empty disk"));
  StartNode(spare);
}

// The machine loses its disk to a spare one, which also gets its address and its flags.
Machine* Simulation::MoveDiskToSpare(Machine* machine, Random* random) {
  Machine* const spare = TakeSpare(random);
  spare->id = machine->id;
  spare->joins_existing_cluster = machine->joins_existing_cluster;
  spare->address_number = machine->address_number;
  spare->known_addresses = machine->known_addresses;
  WipeDisk(machine);
  spare->disk = std::move(lost_disks_.back().second);
  lost_disks_.pop_back();
  RecordFaultEvent(
      Concat("the former ", spare->id, " stays at ", AddressOf(spare->address_number)));
  return spare;
}

Machine* Simulation::TakeSpare(Random* random) {
  const int64_t number = random->Between(plan_.node_count, std::ssize(machines_) - 1);
  Machine* const spare = &machines_[static_cast<size_t>(number)];
  RetireSpare(spare);
  spare->is_out_of_service = false;
  return spare;
}

void Simulation::RetireSpare(Machine* spare) {
  if (spare->is_out_of_service) return;
  RecordFaultEvent(
      Concat("the ", spare->id, " at ", AddressOf(spare->address_number), " ends for good"));
  if (spare->is_up()) StopNode(spare);
  WipeDisk(spare);
  spare->is_out_of_service = true;
  spare->address_number = -1;
}

// Gives the machine a free address, and its --cluster. Of any two nodes, the one that was placed
// later can then call the other. If `knows_all_addresses` is false, the node is told of one
// member only.
void Simulation::AssignAddress(Machine* machine, bool knows_all_addresses, Random* random) {
  std::vector<int> free_addresses;
  for (int host = 0; host < kAddressCount; ++host) {
    const auto uses_address = [host](const Machine& other) { return other.address_number == host; };
    if (std::ranges::none_of(machines_, uses_address)) free_addresses.push_back(host);
  }
  const bool reuses_original_address =
      std::ranges::count(free_addresses, machine->number) > 0 && ChancePercent(random, 40);
  machine->address_number =
      reuses_original_address
          ? machine->number
          : free_addresses[static_cast<size_t>(random->Between(0, std::ssize(free_addresses) - 1))];
  RefreshKnownAddresses(machine);
  machine->knows_all_addresses = knows_all_addresses;
  if (!knows_all_addresses) {
    const int offset = static_cast<int>(random->Between(1, std::max(1, plan_.founder_count - 1)));
    const int known_node = (machine->number + offset) % plan_.founder_count;
    std::erase_if(machine->known_addresses, [&](const auto& entry) {
      return entry.first != machine->id && MachineNumber(entry.first) != known_node;
    });
  }
  RecordFaultEvent(Concat(machine->id, " moves to ", AddressOf(machine->address_number)));
}

void Simulation::RefreshKnownAddresses(Machine* machine) const {
  machine->known_addresses.clear();
  for (const Machine& other : machines_) {
    if (!other.is_spare && other.address_number >= 0) {
      machine->known_addresses[other.id] = other.address_number;
    }
  }
  machine->known_addresses[machine->id] = machine->address_number;
  machine->knows_all_addresses = true;
}

// After the faults, second processes run and can reach everybody. Only one that holds its name's
// place is stopped, because clients need that name's own machine.
void Simulation::ReconcileSpares() {
  for (Machine& spare : machines_) {
    if (!spare.is_spare || spare.is_out_of_service) continue;
    MayBeMember(spare) ? RetireSpare(&spare) : StartIfDown(&spare);
  }
}

// A process whose log does not name it says nothing, so nobody can answer it.
void Simulation::CheckSpares() {
  for (const Machine& spare : machines_) {
    if (!spare.is_spare || !spare.is_up() || !safety_checker_.WasRemoved(spare.member())) continue;
    const raft::Raft& raft = spare.server->raft();
    const raft::Configuration* const spare_configuration = raft.log().configuration();
    if (raft.removal_index() || spare_configuration == nullptr ||
        !spare_configuration->Contains(raft.self())) {
      continue;
    }
    for (const Machine& member : machines_) {
      const raft::ConfiguredMember* const configured = spare_configuration->Find(member.id);
      const bool is_healed_voter = configured != nullptr && configured->is_voter() &&
                                   IsMember(member) &&
                                   is_healed_[static_cast<size_t>(member.number)];
      if (!is_healed_voter || !connections_->HasConnection(spare, member)) continue;
      safety_checker_.RecordViolation(
          "liveness", Concat("the former ", spare.id, " is connected to ", member.id,
                             ", but is not told that it was removed"));
    }
  }
}

}  // namespace tidemark::simulation
