// Operators change the members while faults go on. This is drawn like a fault.
//
// Machines that are added start with empty disks, and so do those that return after they were
// removed. This file also knows which machines the cluster can bear to lose, since a member that
// has lost its data becomes one again by itself.
#include <algorithm>
#include <iterator>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "verification/simulation/chance.h"
#include "verification/simulation/simulation.h"
#include "verification/simulation/units.h"

namespace tidemark::simulation {
namespace {

using ChangeKind = protocol::ChangeMember::Kind;

// Operators' requests have their own numbers, as directed ones do.
constexpr uint32_t kFirstOrder = 5u << 28;

std::string TextOf(const protocol::RequestBody& order) {
  if (const auto* transfer = std::get_if<protocol::TransferRequest>(&order)) {
    return absl::StrCat("to hand over", transfer->to.empty() ? "" : " to ", transfer->to);
  }
  const auto* request = std::get_if<protocol::WriteRequest>(&order);
  if (request == nullptr) return "for the members";
  constexpr const char* kKinds[] = {"to add ", "to remove ", "to replace ", "to promote ",
                                    "to demote "};
  const auto& change = std::get<protocol::ChangeMember>(request->operation);
  return absl::StrCat(kKinds[static_cast<int>(change.kind)], change.node,
                      change.by.empty() ? "" : " by ", change.by);
}

// Returns the node that `order` adds; null if it adds none.
const NodeId* AddedBy(const protocol::RequestBody& order) {
  const auto* request = std::get_if<protocol::WriteRequest>(&order);
  if (request == nullptr) return nullptr;
  const auto& change = std::get<protocol::ChangeMember>(request->operation);
  if (change.kind == ChangeKind::kReplace) return &change.by;
  return change.kind == ChangeKind::kAdd ? &change.node : nullptr;
}

}  // namespace

bool Simulation::IsAble(const Member& member) const {
  return std::any_of(machines_.begin(), machines_.end(), [&](const Machine& machine) {
    return machine.member() == member && !machine.was_odd && !machine.rolled_back &&
           !machine.is_spare;
  });
}

bool Simulation::IsMember(const Machine& machine) const {
  const raft::Configuration* configuration = safety_checker_.configuration();
  return configuration != nullptr && configuration->Names(machine.member());
}

// Returns whether it is a member by some configuration that may be in force.
bool Simulation::IsPerhapsMember(const Machine& machine) const {
  const std::vector<const raft::Configuration*> all = safety_checker_.PerhapsInForce();
  return std::any_of(all.begin(), all.end(), [&](const raft::Configuration* configuration) {
    return configuration->Names(machine.member());
  });
}

bool Simulation::IsWanted(const Machine& machine) const {
  return !machine.is_spare && reference_.wanted_members().members().contains(machine.id);
}

// Returns whether a majority would be left that can go on, in each configuration that may be in
// force, and in the one that operators have asked for. As long as there is a second cluster, no
// other disk may be lost.
bool Simulation::CanLose(const Machine& machine) const {
  const bool is_split = std::any_of(machines_.begin(), machines_.end(),
                                    [](const Machine& one) { return one.is_second_cluster; });
  if (is_split) return false;
  if (safety_checker_.configuration() == nullptr) {
    // Votes for the bootstrap may be under way.
    const auto max = static_cast<size_t>((plan_.founders - 1) / 2);
    if (lost_disks_.size() >= max) return false;
  } else if (IsWanted(machine) && safety_checker_.configuration()->Find(machine.id) == nullptr) {
    return false;  // it joins, and its vote may be needed at any moment
  }
  const auto stays = [&](const Member& member) {
    return member != machine.member() && IsAble(member);
  };
  for (const raft::Configuration* configuration : safety_checker_.PerhapsInForce()) {
    if (!safety::IsMajority(*configuration, stays)) return false;
  }
  size_t voters = 0;
  size_t staying = 0;
  for (const auto& [id, wanted] : reference_.wanted_members().members()) {
    if (!wanted.votes) continue;
    const raft::ConfiguredMember* present = safety_checker_.configuration()->Find(id);
    ++voters;
    if (present == nullptr || stays(present->node)) ++staying;
  }
  return voters == 0 || 2 * staying > voters;
}

// The machine will come back as another incarnation. If there is a cluster already, operators do
// not let it bootstrap one.
void Simulation::LoseDisk(Machine* machine) {
  lost_disks_.emplace_back(machine->member(), std::move(machine->disk));
  machine->disk = SimulatedDisk(plan_.segment_bytes);
  machine->was_odd = machine->rolled_back = machine->gave_up = false;
  machine->joins = plan_.members_change && safety_checker_.configuration() != nullptr;
  coverage_observer_.LostItsDisk(*machine);
}

// Starts a machine that was never used, or that has left the cluster, with an empty disk. Returns
// false if it is neither.
bool Simulation::StartEmpty(Machine* machine) {
  const bool is_new = machine->boot_id == 0 && !machine->up();
  if (!is_new && !safety_checker_.WasRemoved(machine->member())) return false;
  if (machine->up()) Stop(machine);
  const bool runs_on = !is_new && plan_.spares > 0 && ChancePercent(&chance_, 60);
  if (runs_on) StartAgain(KeepFormer(machine, &chance_));
  if (!is_new && !runs_on) LoseDisk(machine);
  if (connections_ != nullptr) GiveHost(machine, /*knows_all=*/true, &chance_);
  machine->joins = true;
  Emit(absl::StrCat(machine->id, " starts with an empty disk"));
  Start(machine);
  return true;
}

// No node knows yet that a voter's disk was rolled back, or that its machine has been given up, so
// leaders count on it. Then operators must not remove those that are well.
bool Simulation::MayTakeVoteOf(const NodeId& id) const {
  const bool misled = std::any_of(machines_.begin(), machines_.end(), [&](const Machine& machine) {
    return (machine.rolled_back || machine.is_spare) && IsMember(machine);
  });
  return !misled || CanLose(machines_[static_cast<size_t>(MachineNumber(id))]);
}

protocol::RequestBody Simulation::DrawOrder(Random* random) const {
  std::vector<NodeId> members;
  std::vector<NodeId> others;
  for (const Machine& machine : machines_) {
    if (!machine.is_spare) (IsWanted(machine) ? members : others).push_back(machine.id);
  }
  const auto any = [&](const std::vector<NodeId>& ids) {
    return ids[static_cast<size_t>(random->Between(0, std::ssize(ids) - 1))];
  };
  const int64_t roll = random->Between(0, 19);
  if (roll == 0) return protocol::MembersRequest{};
  if (roll < 4) return protocol::TransferRequest{roll == 1 ? NodeId() : any(members)};
  protocol::ChangeMember change;
  const bool few = std::ssize(members) < plan_.founders;
  change.kind = roll < (few ? 14 : 8) ? ChangeKind::kAdd
                : roll < 14           ? ChangeKind::kRemove
                : roll < 16           ? ChangeKind::kReplace
                : roll < 18           ? ChangeKind::kPromote
                                      : ChangeKind::kDemote;
  const bool adds = change.kind == ChangeKind::kAdd || change.kind == ChangeKind::kReplace;
  if (adds && others.empty()) change.kind = ChangeKind::kRemove;
  change.node = any(change.kind == ChangeKind::kAdd ? others : members);
  const bool takes = change.kind == ChangeKind::kRemove || change.kind == ChangeKind::kDemote;
  if (takes && !MayTakeVoteOf(change.node)) change.kind = ChangeKind::kPromote;
  if (change.kind == ChangeKind::kReplace) change.by = any(others);
  if (random->Between(0, 3) == 0) change.role = MemberRole::kLearner;
  const uint64_t changed_at = reference_.wanted_members().changed_at();
  if (random->Between(0, 3) == 0) change.of = changed_at;
  if (random->Between(0, 19) == 0) change.of = 1;
  change.force = random->Between(0, 9) == 0;
  return protocol::WriteRequest{std::move(change), {}};
}

// The new machine is started before it is added, or some time later.
void Simulation::DoMembers(int node, uint32_t ordinal, int64_t span_us, Random* random) {
  if (safety_checker_.configuration() == nullptr) return;
  protocol::RequestBody order = DrawOrder(random);
  const bool later = AddedBy(order) != nullptr && random->Between(0, 2) == 0;
  Order(std::move(order), node, ordinal, later ? span_us : 0, random);
}

void Simulation::Order(protocol::RequestBody order, int node, uint32_t ordinal, int64_t starts_us,
                       Random* random) {
  if (const NodeId* added = AddedBy(order)) {
    injections_[ordinal].node = MachineNumber(*added);
    if (starts_us > 0) UndoAfter(starts_us, ordinal);
    if (starts_us == 0) StartEmpty(&machines_[static_cast<size_t>(MachineNumber(*added))]);
  }
  const std::string text = TextOf(order);
  Attempt* const attempt = clients_.Operate(kFirstOrder + ordinal, node, std::move(order), now_us_);
  if (attempt == nullptr) return;
  CountPlayed(kMembers);
  Emit(absl::StrCat("an operator asks n", attempt->node + 1, " ", text));
  SendRequest(attempt, random);
}

// Returns whether the members are not yet those that were asked for.
bool Simulation::MembersMustChange() const {
  const raft::Configuration* configuration = safety_checker_.configuration();
  return configuration != nullptr && !reference_.wanted_members().AgreeWith(*configuration);
}

// Returns whether the members may still change, so that a node which is not needed now may be
// needed soon.
bool Simulation::MembersMayChange() const {
  return MembersMustChange() || clients_.MayChangeMembers();
}

// A machine with such a disk could not become what it is to be.
void Simulation::EmptyRolledBack() {
  for (Machine& machine : machines_) {
    if (!machine.rolled_back) continue;
    if (machine.up()) Stop(&machine);
    LoseDisk(&machine);
  }
}

// After the faults: operators empty the machines that are to be members again.
void Simulation::ReconcileMembers() {
  ReconcileSpares();
  for (Machine& machine : machines_) {
    const bool healed = healed_[static_cast<size_t>(machine.number)];
    if (!healed || !IsWanted(machine) || !StartEmpty(&machine)) continue;
    for (const uint32_t ordinal : probes_) {
      const Attempt& probe = clients_.attempt(ordinal);
      if (probe.node == machine.number) clients_.GiveUp(probe.call);
    }
  }
}

}  // namespace tidemark::simulation
