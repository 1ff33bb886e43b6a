// Plays a FaultScript stage by stage.
#include <algorithm>
#include <memory>
#include <utility>
#include <vector>

#include "common/base/concat.h"
#include "verification/simulation/simulation.h"

namespace tidemark::simulation {
namespace {

using Method = Stage::DisruptionMethod;
using Kind = Stage::Kind;

constexpr int64_t kScriptTickUs = 4'000;
// Directed operations have their own numbers, after those of all drawn ones; each injection has
// this many.
constexpr uint32_t kFirstDirectedOrdinal = 1u << 29;
constexpr uint32_t kMaxRequestsPerInjection = 1u << 11;

}  // namespace

void Simulation::InjectDirectedFault(uint32_t ordinal, Random* random) {
  if (directed_fault_ != nullptr || plan_.node_count < 2) return;
  directed_fault_ = std::make_unique<DirectedFault>();
  directed_fault_->injection_ordinal = ordinal;
  directed_fault_->random = Random(random->Next());
  directed_fault_->script =
      DrawFaultScript(plan_.node_count, FindLeader(), &directed_fault_->random);
  ContinueFaultScript(ordinal);
}

void Simulation::ContinueFaultScript(uint32_t ordinal) {
  if (directed_fault_ == nullptr || directed_fault_->injection_ordinal != ordinal) return;
  if (directed_fault_->sends_requests) SendDirectedRequests();
  while (directed_fault_->stage_index < directed_fault_->script.stages.size()) {
    if (!directed_fault_->has_stage_begun) BeginStage();
    if (!IsStageOver()) {
      return events_.Push(now_us_ + kScriptTickUs, EventKind::kFaultScriptStep, 0, ordinal);
    }
    EndStage();
  }
  EndFaultScript();
}

bool Simulation::IsLeader(int node) const {
  const Machine& machine = machines_[static_cast<size_t>(node)];
  return machine.is_up() && !machine.is_in_second_cluster && machine.server->raft().is_leader();
}

void Simulation::BeginStage() {
  const Stage& stage = directed_fault_->script.stages[directed_fault_->stage_index];
  const int target = directed_fault_->script.target;
  directed_fault_->has_stage_begun = true;
  directed_fault_->stage_deadline_us = now_us_ + stage.duration_us;
  RecordFaultEvent(Concat("directed at n", target + 1, ": ", StageName(stage.kind)));
  switch (stage.kind) {
    case Kind::kHoldOutgoing:
    case Kind::kHoldIncoming:
      return directed_fault_->holds.SetRule({target, directed_fault_->script.is_slow_node,
                                             stage.kind == Kind::kHoldOutgoing,
                                             stage.message_groups, stage.also_delivers});
    case Kind::kReleaseOutgoing:
    case Kind::kReleaseIncoming:
      return ReleaseHeldMessages(stage.kind == Kind::kReleaseOutgoing, stage.in_order,
                                 stage.duration_us);
    case Kind::kDepose:
      return DeposeTarget(stage.method);
    case Kind::kElectTarget:
    case Kind::kElectOther:
      return RestrictCampaigns(stage.kind == Kind::kElectTarget);
    case Kind::kCutOff:
      return BlockTarget(stage.method);
    case Kind::kReconnect:
      return directed_fault_->holds.UnblockAll();
    case Kind::kWait:
      return;
    case Kind::kSendRequests:
      directed_fault_->sends_requests = true;
      return;
  }
}

bool Simulation::IsStageOver() const {
  if (now_us_ >= directed_fault_->stage_deadline_us) return true;
  const int target = directed_fault_->script.target;
  switch (directed_fault_->script.stages[directed_fault_->stage_index].kind) {
    case Kind::kDepose:
      return !IsLeader(target) || FindLeader() != target;
    case Kind::kElectTarget:
      return IsLeader(target);
    case Kind::kElectOther:
      return FindLeader() >= 0 && FindLeader() != target;
    default:
      return false;
  }
}

void Simulation::EndStage() {
  const Kind kind = directed_fault_->script.stages[directed_fault_->stage_index].kind;
  if (kind == Kind::kDepose) directed_fault_->holds.UnblockAll();
  directed_fault_->has_stage_begun = false;
  ++directed_fault_->stage_index;
}

// In the meantime, only the node that is to lead next may stand.
void Simulation::DeposeTarget(Method method) {
  const std::vector<Stage>& stages = directed_fault_->script.stages;
  const size_t next_stage_index = directed_fault_->stage_index + 1;
  RestrictCampaigns(next_stage_index < stages.size() &&
                    stages[next_stage_index].kind == Kind::kElectTarget);
  Machine* const target = &machines_[static_cast<size_t>(directed_fault_->script.target)];
  if (method == Method::kPause) {
    return InjectPause(target, DrawFaultDurationUs(&directed_fault_->random, 1'000));
  }
  if (method != Method::kRestart) return BlockTarget(method);
  if (!target->is_up()) return;
  StopNode(target);
  StartNode(target);
}

void Simulation::RestrictCampaigns(bool target_only) {
  std::array<bool, kMaxNodes> may_campaign;
  may_campaign.fill(!target_only);
  may_campaign[static_cast<size_t>(directed_fault_->script.target)] = target_only;
  directed_fault_->holds.set_may_campaign(may_campaign);
}

void Simulation::BlockTarget(Method method) {
  const int target = directed_fault_->script.target;
  for (int other = 0; other < plan_.node_count; ++other) {
    if (other == target) continue;
    if (method != Method::kCutIncoming) directed_fault_->holds.BlockLink(target, other);
    if (method != Method::kCutOutgoing) directed_fault_->holds.BlockLink(other, target);
  }
}

// The held messages count as under way all the time, so no partition stops them.
void Simulation::ReleaseHeldMessages(bool from_target, bool in_order, int64_t duration_us) {
  std::vector<MessageHolds::HeldMessage> held = directed_fault_->holds.Release(from_target);
  std::vector<int64_t> arrival_times_us;
  for (size_t i = 0; i < held.size(); ++i) {
    arrival_times_us.push_back(now_us_ + 1 + directed_fault_->random.Between(0, duration_us));
  }
  if (in_order) std::ranges::sort(arrival_times_us);
  for (size_t i = 0; i < held.size(); ++i) {
    ScheduleMessage(arrival_times_us[i], held[i].to, std::move(held[i].message));
  }
}

// Reads at the target and writes at another node. Sessions carry what they saw from one to the
// other.
void Simulation::SendDirectedRequests() {
  const int target = directed_fault_->script.target;
  const int leader = FindLeader();
  for (const bool is_read : {false, true}) {
    if (directed_fault_->request_count == kMaxRequestsPerInjection) return;
    const bool has_no_other_leader = leader < 0 || leader == target;
    const int write_node =
        has_no_other_leader
            ? (target + 1 + static_cast<int>(directed_fault_->request_count)) % plan_.node_count
            : leader;
    const uint32_t ordinal = kFirstDirectedOrdinal +
                             directed_fault_->injection_ordinal * kMaxRequestsPerInjection +
                             directed_fault_->request_count++;
    const Attempt* attempt =
        clients_.InvokeDirected(ordinal, is_read ? target : write_node, is_read, now_us_);
    if (attempt == nullptr) continue;
    const int64_t delay_us = network_.DrawClientDelay(&directed_fault_->random).us;
    events_.Push(now_us_ + delay_us, EventKind::kRequestArrival, attempt->node, ordinal);
  }
}

void Simulation::EndFaultScript() {
  if (directed_fault_ == nullptr) return;
  for (const bool from_target : {true, false}) {
    ReleaseHeldMessages(from_target, /*in_order=*/true, 0);
  }
  RecordFaultEvent(Concat("directed at n", directed_fault_->script.target + 1, ": over"));
  directed_fault_.reset();
}

}  // namespace tidemark::simulation
