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

#include "common/base/concat.h"
#include "verification/simulation/chance.h"
#include "verification/simulation/simulation.h"
#include "verification/simulation/units.h"

namespace tidemark::simulation {
namespace {

using ChangeKind = protocol::ChangeMember::Kind;

// Operators' requests have their own numbers, as directed ones do.
constexpr uint32_t kFirstOperatorOrdinal = 5u << 28;

std::string DescribeOperatorRequest(const protocol::RequestBody& operator_request) {
  if (const auto* transfer = std::get_if<protocol::TransferRequest>(&operator_request)) {
    return Concat("to hand over", transfer->to.empty() ? "" : " to ", transfer->to);
  }
  const auto* request = std::get_if<protocol::WriteRequest>(&operator_request);
  if (request == nullptr) return "for the members";
  constexpr const char* kKindPhrases[] = {"to add ", "to remove ", "to replace ", "to promote ",
                                          "to demote "};
  const auto& change = std::get<protocol::ChangeMember>(request->operation);
  return Concat(kKindPhrases[static_cast<int>(change.kind)], change.node,
                change.replacement.empty() ? "" : " by ", change.replacement);
}

// Returns the node that `operator_request` adds; null if it adds none.
const NodeId* NodeAddedBy(const protocol::RequestBody& operator_request) {
  const auto* request = std::get_if<protocol::WriteRequest>(&operator_request);
  if (request == nullptr) return nullptr;
  const auto& change = std::get<protocol::ChangeMember>(request->operation);
  if (change.kind == ChangeKind::kReplace) return &change.replacement;
  return change.kind == ChangeKind::kAdd ? &change.node : nullptr;
}

}  // namespace

bool Simulation::IsIntact(const Member& member) const {
  return std::ranges::any_of(machines_, [&](const Machine& machine) {
    return machine.member() == member && !machine.has_diverged && !machine.is_disk_rolled_back &&
           !machine.is_spare;
  });
}

bool Simulation::IsMember(const Machine& machine) const {
  const raft::Configuration* configuration = safety_checker_.configuration();
  return configuration != nullptr && configuration->Contains(machine.member());
}

// Returns whether it is a member by some configuration that may be in force.
bool Simulation::MayBeMember(const Machine& machine) const {
  const std::vector<const raft::Configuration*> configurations =
      safety_checker_.PossibleConfigurations();
  return std::ranges::any_of(configurations, [&](const raft::Configuration* configuration) {
    return configuration->Contains(machine.member());
  });
}

bool Simulation::IsTargetMember(const Machine& machine) const {
  return !machine.is_spare &&
         reference_executor_.target_membership().members().contains(machine.id);
}

// Returns whether a majority would be left that can go on, in each configuration that may be in
// force, and in the one that operators have asked for. As long as there is a second cluster, no
// other disk may be lost.
bool Simulation::CanTolerateLossOf(const Machine& machine) const {
  const bool has_second_cluster = std::ranges::any_of(machines_, &Machine::is_in_second_cluster);
  if (has_second_cluster) return false;
  if (safety_checker_.configuration() == nullptr) {
    // Votes for the bootstrap may be under way.
    const auto max_lost_disks = static_cast<size_t>((plan_.founder_count - 1) / 2);
    if (lost_disks_.size() >= max_lost_disks) return false;
  } else if (IsTargetMember(machine) &&
             safety_checker_.configuration()->Find(machine.id) == nullptr) {
    return false;  // it joins, and its vote may be needed at any moment
  }
  const auto survives = [&](const Member& member) {
    return member != machine.member() && IsIntact(member);
  };
  for (const raft::Configuration* configuration : safety_checker_.PossibleConfigurations()) {
    if (!safety::IsMajority(*configuration, survives)) return false;
  }
  size_t voter_count = 0;
  size_t surviving_voters = 0;
  for (const auto& [id, target] : reference_executor_.target_membership().members()) {
    if (!target.is_voter) continue;
    const raft::ConfiguredMember* configured = safety_checker_.configuration()->Find(id);
    ++voter_count;
    if (configured == nullptr || survives(configured->node)) ++surviving_voters;
  }
  return voter_count == 0 || 2 * surviving_voters > voter_count;
}

// The machine will come back as another incarnation. If there is a cluster already, operators do
// not let it bootstrap one.
void Simulation::WipeDisk(Machine* machine) {
  lost_disks_.emplace_back(machine->member(), std::move(machine->disk));
  machine->disk = SimulatedDisk(plan_.segment_bytes);
  machine->has_diverged = machine->is_disk_rolled_back = machine->is_out_of_service = false;
  machine->joins_existing_cluster =
      plan_.has_member_changes && safety_checker_.configuration() != nullptr;
  coverage_observer_.OnDiskLost(*machine);
}

// Starts a machine that was never used, or that has left the cluster, with an empty disk. Returns
// false if it is neither.
bool Simulation::StartEmptyIfNewOrRemoved(Machine* machine) {
  const bool is_new = machine->boot_id == 0 && !machine->is_up();
  if (!is_new && !safety_checker_.WasRemoved(machine->member())) return false;
  if (machine->is_up()) StopNode(machine);
  const bool keeps_old_process = !is_new && plan_.spare_count > 0 && ChancePercent(&random_, 60);
  if (keeps_old_process) StartIfDown(MoveDiskToSpare(machine, &random_));
  if (!is_new && !keeps_old_process) WipeDisk(machine);
  if (connections_ != nullptr) AssignAddress(machine, /*knows_all_addresses=*/true, &random_);
  machine->joins_existing_cluster = true;
  RecordFaultEvent(Concat(machine->id, " starts with an empty disk"));
  StartNode(machine);
  return true;
}

// No node knows yet that a voter's disk was rolled back, or that its machine has been given up, so
// leaders count on it. Then operators must not remove those that are well.
bool Simulation::MayRemoveVoter(const NodeId& id) const {
  const bool has_undetected_loss = std::ranges::any_of(machines_, [&](const Machine& machine) {
    return (machine.is_disk_rolled_back || machine.is_spare) && IsMember(machine);
  });
  return !has_undetected_loss ||
         CanTolerateLossOf(machines_[static_cast<size_t>(MachineNumber(id))]);
}

protocol::RequestBody Simulation::DrawOperatorRequest(Random* random) const {
  std::vector<NodeId> members;
  std::vector<NodeId> non_members;
  for (const Machine& machine : machines_) {
    if (!machine.is_spare) (IsTargetMember(machine) ? members : non_members).push_back(machine.id);
  }
  const auto random_id = [&](const std::vector<NodeId>& ids) {
    return ids[static_cast<size_t>(random->Between(0, std::ssize(ids) - 1))];
  };
  const int64_t roll = random->Between(0, 19);
  if (roll == 0) return protocol::MembersRequest{};
  if (roll < 4) return protocol::TransferRequest{roll == 1 ? NodeId() : random_id(members)};
  protocol::ChangeMember change;
  const bool has_few_members = std::ssize(members) < plan_.founder_count;
  change.kind = roll < (has_few_members ? 14 : 8) ? ChangeKind::kAdd
                : roll < 14                       ? ChangeKind::kRemove
                : roll < 16                       ? ChangeKind::kReplace
                : roll < 18                       ? ChangeKind::kPromote
                                                  : ChangeKind::kDemote;
  const bool adds_member = change.kind == ChangeKind::kAdd || change.kind == ChangeKind::kReplace;
  if (adds_member && non_members.empty()) change.kind = ChangeKind::kRemove;
  change.node = random_id(change.kind == ChangeKind::kAdd ? non_members : members);
  const bool removes_vote =
      change.kind == ChangeKind::kRemove || change.kind == ChangeKind::kDemote;
  if (removes_vote && !MayRemoveVoter(change.node)) change.kind = ChangeKind::kPromote;
  if (change.kind == ChangeKind::kReplace) change.replacement = random_id(non_members);
  if (random->Between(0, 3) == 0) change.role = MemberRole::kLearner;
  const uint64_t changed_at = reference_executor_.target_membership().changed_at();
  if (random->Between(0, 3) == 0) change.if_changed_at = changed_at;
  if (random->Between(0, 19) == 0) change.if_changed_at = 1;
  change.force = random->Between(0, 9) == 0;
  return protocol::WriteRequest{std::move(change), {}};
}

// The new machine is started before it is added, or some time later.
void Simulation::InjectMemberChange(int node, uint32_t ordinal, int64_t duration_us,
                                    Random* random) {
  if (safety_checker_.configuration() == nullptr) return;
  protocol::RequestBody operator_request = DrawOperatorRequest(random);
  const bool starts_later = NodeAddedBy(operator_request) != nullptr && random->Between(0, 2) == 0;
  SendOperatorRequest(std::move(operator_request), node, ordinal, starts_later ? duration_us : 0,
                      random);
}

void Simulation::SendOperatorRequest(protocol::RequestBody operator_request, int node,
                                     uint32_t ordinal, int64_t start_delay_us, Random* random) {
  if (const NodeId* added_node = NodeAddedBy(operator_request)) {
    injections_[ordinal].node = MachineNumber(*added_node);
    if (start_delay_us > 0) ScheduleFaultTimer(start_delay_us, ordinal);
    if (start_delay_us == 0) {
      StartEmptyIfNewOrRemoved(&machines_[static_cast<size_t>(MachineNumber(*added_node))]);
    }
  }
  const std::string description = DescribeOperatorRequest(operator_request);
  Attempt* const attempt = clients_.InvokeOperatorRequest(kFirstOperatorOrdinal + ordinal, node,
                                                          std::move(operator_request), now_us_);
  if (attempt == nullptr) return;
  CountFault(kMemberChanges);
  RecordFaultEvent(Concat("an operator asks n", attempt->node + 1, " ", description));
  SendRequest(attempt, random);
}

// Returns whether the members are not yet those that were asked for.
bool Simulation::MembersMustChange() const {
  const raft::Configuration* configuration = safety_checker_.configuration();
  return configuration != nullptr &&
         !reference_executor_.target_membership().Matches(*configuration);
}

// Returns whether the members may still change, so that a node which is not needed now may be
// needed soon.
bool Simulation::MembersMayChange() const {
  return MembersMustChange() || clients_.MayChangeMembers();
}

// A machine with such a disk could not become what it is to be.
void Simulation::WipeRolledBackDisks() {
  for (Machine& machine : machines_) {
    if (!machine.is_disk_rolled_back) continue;
    if (machine.is_up()) StopNode(&machine);
    WipeDisk(&machine);
  }
}

// After the faults: operators empty the machines that are to be members again.
void Simulation::ReconcileMembers() {
  ReconcileSpares();
  for (Machine& machine : machines_) {
    const bool is_healed = is_healed_[static_cast<size_t>(machine.number)];
    if (!is_healed || !IsTargetMember(machine) || !StartEmptyIfNewOrRemoved(&machine)) continue;
    for (const uint32_t ordinal : probe_ordinals_) {
      const Attempt& probe = clients_.attempt(ordinal);
      if (probe.node == machine.number) clients_.GiveUp(probe.call);
    }
  }
}

}  // namespace tidemark::simulation
