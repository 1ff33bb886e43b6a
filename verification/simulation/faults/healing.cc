// After the faults, a random majority of each set of voters recovers for good, and the rest stays
// broken. If the members may still change, the rest recovers too, but only once the majority has
// served.
#include <algorithm>
#include <array>
#include <iterator>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "verification/simulation/replicas/replicas.h"
#include "verification/simulation/simulation.h"

namespace tidemark::simulation {

void Simulation::EndFaults(const Machine* heals_last) {
  if (MustKeepLeader() && Leader() < 0) FailSteadyLeader("no node leads");
  interruption_.reset();
  if (!settings_.liveness || plan_.rewinds) {
    done_ = true;
    return;
  }
  phase_ = Phase::kHealing;
  phase_began_us_ = progress_at_us_ = now_us_;
  Random random = Chance(settings_.seed, 8, 0);
  for (Machine& machine : machines_) EndSecond(&machine);
  if (!QuorumIsAble()) return GiveUpAsLost();
  rest_heals_later_ = MembersMayChange();
  for (const int node : ChooseMajority(heals_last, &random))
    healed_[static_cast<size_t>(node)] = true;
  for (const Machine& machine : machines_) {
    if (machine.is_spare) healed_[static_cast<size_t>(machine.number)] = true;
  }
  EndFaultScript();
  burst_until_us_ = 0;
  network_.Unpartition();
  std::array<bool, kMaxNodes> reachable = healed_;
  for (const Machine& machine : machines_) {
    if (!ToBeFoundOut(machine)) continue;
    found_out_[static_cast<size_t>(machine.number)] = true;
    reachable[static_cast<size_t>(machine.number)] = true;
  }
  network_.Heal(reachable);
  BreakRest(reachable, &random);
  if (replicas_ != nullptr) replicas_->Heal();
  for (Machine& machine : machines_) {
    if (reachable[static_cast<size_t>(machine.number)]) Recover(&machine);
  }
  SendProbes();
}

void Simulation::Recover(Machine* machine) {
  if (!machine->is_spare) Emit(absl::StrCat(machine->id, " recovers for good"));
  machine->busy_until_us = 0;
  machine->slow_disk_until_us = 0;
  FreeDisks(1u << machine->number);
  EndHang(machine);
  if (IsWanted(*machine) && StartEmpty(machine)) return;
  // The one member that it was told of may stay down.
  if (!machine->knows_all) {
    if (machine->up()) Stop(machine);
    NotifyHosts(machine);
  }
  if (!machine->up()) {
    if (machine->boot_id > 0 && !machine->is_spare) Start(machine);
  } else if (!machine->inbox.empty()) {
    TakeInbox(machine);
  }
  PlanWake(machine);
}

void Simulation::HealToo(Machine* machine) {
  if (std::exchange(healed_[static_cast<size_t>(machine->number)], true)) return;
  progress_at_us_ = now_us_;
  std::array<bool, kMaxNodes> reachable = healed_;
  for (size_t i = 0; i < reachable.size(); ++i) reachable[i] = reachable[i] || found_out_[i];
  network_.Heal(reachable);
  Recover(machine);
}

// A leader may go on with a change because it has just heard from a node that is broken by now.
// Then the healed nodes are no majority of the new voters, and nothing is promised to them alone.
void Simulation::KeepQuorumHealed() {
  std::vector<int> healed;
  for (const Machine& machine : machines_) {
    if (healed_[static_cast<size_t>(machine.number)]) healed.push_back(machine.number);
  }
  for (Machine& machine : machines_) {
    if (IsQuorum(healed)) return;
    if (!MayBeNeeded(machine)) continue;
    HealToo(&machine);
    healed.push_back(machine.number);
  }
}

// A healed node may have been loading the snapshot of a corrupt one. It then no longer counts as
// healed, and the recovery begins again with another node. All healed nodes still reach it, so it
// must find out.
void Simulation::ReplaceCorruptNodes() {
  for (const Machine& machine : machines_) {
    const auto number = static_cast<size_t>(machine.number);
    if (!healed_[number] || !machine.was_odd || machine.is_spare) continue;
    Emit(absl::StrCat(machine.id, " has become corrupt, and no longer counts as healed"));
    healed_[number] = false;
    found_out_[number] = IsMember(machine);
    phase_ = Phase::kHealing;
    progress_at_us_ = now_us_;
    KeepQuorumHealed();
  }
}

void Simulation::HealAll() {
  rest_heals_later_ = false;
  EmptyRolledBack();
  for (Machine& machine : machines_) {
    if (!machine.was_odd) HealToo(&machine);
  }
}

// Returns whether this is a member whose state differs when the faults end and which must find out.
// All others can reach such a node from then on.
bool Simulation::ToBeFoundOut(const Machine& machine) const {
  const raft::Configuration* configuration = safety_checker_.configuration();
  return IsOdd(machine) && configuration != nullptr && configuration->Names(machine.member()) &&
         Chance(settings_.seed, 16, static_cast<uint64_t>(machine.number)).Between(0, 1) == 0;
}

bool Simulation::QuorumIsAble() const {
  const std::vector<const raft::Configuration*> all = safety_checker_.PerhapsInForce();
  return std::all_of(all.begin(), all.end(), [this](const raft::Configuration* configuration) {
    return safety::IsMajority(*configuration,
                              [this](const Member& member) { return IsAble(member); });
  });
}

// Returns whether these machines are a majority in every configuration that may be in force.
bool Simulation::IsQuorum(const std::vector<int>& nodes) const {
  const auto is_one = [&](const Member& member) {
    return std::any_of(nodes.begin(), nodes.end(), [&](int node) {
      return machines_[static_cast<size_t>(node)].member() == member;
    });
  };
  const std::vector<const raft::Configuration*> all = safety_checker_.PerhapsInForce();
  return std::all_of(all.begin(), all.end(), [&](const raft::Configuration* configuration) {
    return safety::IsMajority(*configuration, is_one);
  });
}

// There is no quorum, so nothing is promised any more.
void Simulation::GiveUpAsLost() {
  ++result_.lost;
  done_ = true;
  Emit("no quorum is left");
}

// Returns whether the machine is well, and a member by some configuration that may be in force.
bool Simulation::MayBeNeeded(const Machine& machine) const {
  if (machine.was_odd || machine.rolled_back || machine.is_spare) return false;
  if (safety_checker_.configuration() == nullptr) return machine.number < plan_.founders;
  return IsPerhapsMember(machine);
}

// A bootstrap needs all founders.
std::vector<int> Simulation::ChooseMajority(const Machine* last, Random* random) const {
  std::vector<int> can;
  for (const Machine& machine : machines_) {
    if (MayBeNeeded(machine)) can.push_back(machine.number);
  }
  if (safety_checker_.configuration() == nullptr) return can;
  for (size_t i = can.size(); i > 1; --i) {
    std::swap(can[i - 1],
              can[static_cast<size_t>(random->Between(0, static_cast<int64_t>(i) - 1))]);
  }
  if (last != nullptr && std::erase(can, last->number) > 0) can.push_back(last->number);
  const int64_t max = std::ssize(can);
  std::vector<int> chosen;
  while (chosen.size() < can.size() && !IsQuorum(chosen)) chosen.push_back(can[chosen.size()]);
  if (last != nullptr) return chosen;
  can.resize(static_cast<size_t>(random->Between(std::ssize(chosen), max)));
  return can;
}

// Leaves each of the other nodes down, cut off, or cut off in one direction.
void Simulation::BreakRest(const std::array<bool, kMaxNodes>& healed, Random* random) {
  for (Machine& machine : machines_) {
    if (healed[static_cast<size_t>(machine.number)]) continue;
    const int64_t how = random->Between(0, 3);
    if (how == 0 && machine.up()) Stop(&machine);
    for (int other = 0; other < std::ssize(machines_); ++other) {
      if (how == 1 || how == 2) network_.Cut(other, machine.number, true);
      if (how == 1 || how == 3) network_.Cut(machine.number, other, true);
    }
    constexpr const char* kHow[] = {" stays down", " stays cut off", " still receives nothing",
                                    " still reaches nobody"};
    Emit(absl::StrCat(machine.id, kHow[how]));
  }
}

}  // namespace tidemark::simulation
