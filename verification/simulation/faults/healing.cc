// After the faults, a random majority of each set of voters recovers for good, and the rest stays
// broken. If the members may still change, the rest recovers too, but only once the majority has
// served.
#include <algorithm>
#include <array>
#include <iterator>
#include <utility>
#include <vector>

#include "common/base/concat.h"
#include "verification/simulation/replicas/replicas.h"
#include "verification/simulation/simulation.h"

namespace tidemark::simulation {

void Simulation::EndFaults(const Machine* heals_last) {
  if (MustKeepLeader() && FindLeader() < 0) FailUnstableLeader("no node leads");
  interruption_.reset();
  if (!settings_.checks_liveness || plan_.has_rewinds) {
    is_done_ = true;
    return;
  }
  phase_ = Phase::kHealing;
  phase_began_us_ = last_progress_us_ = now_us_;
  Random random = MakeRandomStream(settings_.seed, 8, 0);
  for (Machine& machine : machines_) EndSecondCluster(&machine);
  if (!HasIntactQuorum()) return EndWithoutQuorum();
  defers_full_healing_ = MembersMayChange();
  for (const int node : ChooseMajority(heals_last, &random)) {
    is_healed_[static_cast<size_t>(node)] = true;
  }
  for (const Machine& machine : machines_) {
    if (machine.is_spare) is_healed_[static_cast<size_t>(machine.number)] = true;
  }
  EndFaultScript();
  burst_until_us_ = 0;
  network_.Unpartition();
  std::array<bool, kMaxNodes> is_reachable = is_healed_;
  for (const Machine& machine : machines_) {
    if (!MustDetectDivergence(machine)) continue;
    must_detect_divergence_[static_cast<size_t>(machine.number)] = true;
    is_reachable[static_cast<size_t>(machine.number)] = true;
  }
  network_.Heal(is_reachable);
  BreakUnhealedNodes(is_reachable, &random);
  if (replicas_ != nullptr) replicas_->Heal();
  for (Machine& machine : machines_) {
    if (is_reachable[static_cast<size_t>(machine.number)]) RecoverMachine(&machine);
  }
  SendProbes();
}

void Simulation::RecoverMachine(Machine* machine) {
  if (!machine->is_spare) RecordFaultEvent(Concat(machine->id, " recovers for good"));
  machine->busy_until_us = 0;
  machine->slow_disk_until_us = 0;
  FreeDisks(1u << machine->number);
  EndDiskHang(machine);
  if (IsTargetMember(*machine) && StartEmptyIfNewOrRemoved(machine)) return;
  // The one member that it was told of may stay down.
  if (!machine->knows_all_addresses) {
    if (machine->is_up()) StopNode(machine);
    RefreshKnownAddresses(machine);
  }
  if (!machine->is_up()) {
    if (machine->boot_id > 0 && !machine->is_spare) StartNode(machine);
  } else if (!machine->inbox.empty()) {
    DrainInbox(machine);
  }
  ScheduleWake(machine);
}

void Simulation::AddToHealed(Machine* machine) {
  if (std::exchange(is_healed_[static_cast<size_t>(machine->number)], true)) return;
  last_progress_us_ = now_us_;
  std::array<bool, kMaxNodes> is_reachable = is_healed_;
  for (size_t i = 0; i < is_reachable.size(); ++i) {
    is_reachable[i] = is_reachable[i] || must_detect_divergence_[i];
  }
  network_.Heal(is_reachable);
  RecoverMachine(machine);
}

// A leader may go on with a change because it has just heard from a node that is broken by now.
// Then the healed nodes are no majority of the new voters, and nothing is promised to them alone.
void Simulation::KeepQuorumHealed() {
  std::vector<int> healed_nodes;
  for (const Machine& machine : machines_) {
    if (is_healed_[static_cast<size_t>(machine.number)]) healed_nodes.push_back(machine.number);
  }
  for (Machine& machine : machines_) {
    if (IsQuorum(healed_nodes)) return;
    if (!MayCountInQuorum(machine)) continue;
    AddToHealed(&machine);
    healed_nodes.push_back(machine.number);
  }
}

// A healed node may have been loading the snapshot of a corrupt one. It then no longer counts as
// healed, and the recovery begins again with another node. All healed nodes still reach it, so it
// must find out.
void Simulation::ReplaceDivergedNodes() {
  for (const Machine& machine : machines_) {
    const auto number = static_cast<size_t>(machine.number);
    if (!is_healed_[number] || !machine.has_diverged || machine.is_spare) continue;
    RecordFaultEvent(Concat(machine.id, " has become corrupt, and no longer counts as healed"));
    is_healed_[number] = false;
    must_detect_divergence_[number] = IsMember(machine);
    phase_ = Phase::kHealing;
    last_progress_us_ = now_us_;
    KeepQuorumHealed();
  }
}

void Simulation::HealAll() {
  defers_full_healing_ = false;
  WipeRolledBackDisks();
  for (Machine& machine : machines_) {
    if (!machine.has_diverged) AddToHealed(&machine);
  }
}

// Returns whether this is a member whose state differs when the faults end and which must find out.
// All others can reach such a node from then on.
bool Simulation::MustDetectDivergence(const Machine& machine) const {
  const raft::Configuration* configuration = safety_checker_.configuration();
  return IsDiverged(machine) && configuration != nullptr &&
         configuration->Contains(machine.member()) &&
         MakeRandomStream(settings_.seed, 16, static_cast<uint64_t>(machine.number))
                 .Between(0, 1) == 0;
}

bool Simulation::HasIntactQuorum() const {
  const std::vector<const raft::Configuration*> configurations =
      safety_checker_.PossibleConfigurations();
  return std::ranges::all_of(configurations, [this](const raft::Configuration* configuration) {
    return safety::IsMajority(*configuration,
                              [this](const Member& member) { return IsIntact(member); });
  });
}

// Returns whether these machines are a majority in every configuration that may be in force.
bool Simulation::IsQuorum(const std::vector<int>& nodes) const {
  const auto is_among_nodes = [&](const Member& member) {
    return std::ranges::any_of(
        nodes, [&](int node) { return machines_[static_cast<size_t>(node)].member() == member; });
  };
  const std::vector<const raft::Configuration*> configurations =
      safety_checker_.PossibleConfigurations();
  return std::ranges::all_of(configurations, [&](const raft::Configuration* configuration) {
    return safety::IsMajority(*configuration, is_among_nodes);
  });
}

// There is no quorum, so nothing is promised any more.
void Simulation::EndWithoutQuorum() {
  ++result_.runs_without_quorum;
  is_done_ = true;
  RecordFaultEvent("no quorum is left");
}

// Returns whether the machine is well, and a member by some configuration that may be in force.
bool Simulation::MayCountInQuorum(const Machine& machine) const {
  if (machine.has_diverged || machine.is_disk_rolled_back || machine.is_spare) return false;
  if (safety_checker_.configuration() == nullptr) return machine.number < plan_.founder_count;
  return MayBeMember(machine);
}

// A bootstrap needs all founders.
std::vector<int> Simulation::ChooseMajority(const Machine* least_preferred, Random* random) const {
  std::vector<int> candidates;
  for (const Machine& machine : machines_) {
    if (MayCountInQuorum(machine)) candidates.push_back(machine.number);
  }
  if (safety_checker_.configuration() == nullptr) return candidates;
  for (size_t i = candidates.size(); i > 1; --i) {
    std::swap(candidates[i - 1],
              candidates[static_cast<size_t>(random->Between(0, static_cast<int64_t>(i) - 1))]);
  }
  if (least_preferred != nullptr && std::erase(candidates, least_preferred->number) > 0) {
    candidates.push_back(least_preferred->number);
  }
  const int64_t candidate_count = std::ssize(candidates);
  std::vector<int> chosen;
  while (chosen.size() < candidates.size() && !IsQuorum(chosen)) {
    chosen.push_back(candidates[chosen.size()]);
  }
  if (least_preferred != nullptr) return chosen;
  candidates.resize(static_cast<size_t>(random->Between(std::ssize(chosen), candidate_count)));
  return candidates;
}

// Leaves each of the other nodes down, cut off, or cut off in one direction.
void Simulation::BreakUnhealedNodes(const std::array<bool, kMaxNodes>& is_healed, Random* random) {
  for (Machine& machine : machines_) {
    if (is_healed[static_cast<size_t>(machine.number)]) continue;
    const int64_t breakage = random->Between(0, 3);
    if (breakage == 0 && machine.is_up()) StopNode(&machine);
    for (int other = 0; other < std::ssize(machines_); ++other) {
      if (breakage == 1 || breakage == 2) network_.SetCut(other, machine.number, true);
      if (breakage == 1 || breakage == 3) network_.SetCut(machine.number, other, true);
    }
    constexpr const char* kBreakageTexts[] = {" stays down", " stays cut off",
                                              " still receives nothing", " still reaches nobody"};
    RecordFaultEvent(Concat(machine.id, kBreakageTexts[breakage]));
  }
}

}  // namespace tidemark::simulation
