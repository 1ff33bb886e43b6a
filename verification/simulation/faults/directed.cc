// Plays a FaultScript stage by stage.
#include <algorithm>
#include <memory>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "verification/simulation/simulation.h"

namespace tidemark::simulation {
namespace {

using How = Stage::How;
using Kind = Stage::Kind;

constexpr int64_t kBeatUs = 4'000;
// Directed operations have their own numbers, after those of all drawn ones; each injection has
// this many.
constexpr uint32_t kFirstDirected = 1u << 29;
constexpr uint32_t kDirectedAnInjection = 1u << 11;

}  // namespace

void Simulation::DoDirect(uint32_t ordinal, Random* random) {
  if (active_fault_ != nullptr || plan_.nodes < 2) return;
  active_fault_ = std::make_unique<ActiveFault>();
  active_fault_->injection = ordinal;
  active_fault_->random = Random(random->Next());
  active_fault_->script = DrawFaultScript(plan_.nodes, Leader(), &active_fault_->random);
  PlayOn(ordinal);
}

void Simulation::PlayOn(uint32_t ordinal) {
  if (active_fault_ == nullptr || active_fault_->injection != ordinal) return;
  if (active_fault_->works) AskDirected();
  while (active_fault_->stage < active_fault_->script.stages.size()) {
    if (!active_fault_->begun) BeginStage();
    if (!StageIsOver()) return events_.Push(now_us_ + kBeatUs, EventKind::kDirect, 0, ordinal);
    EndStage();
  }
  EndFaultScript();
}

bool Simulation::Leads(int node) const {
  const Machine& machine = machines_[static_cast<size_t>(node)];
  return machine.up() && !machine.is_second_cluster && machine.server->raft().leads();
}

void Simulation::BeginStage() {
  const Stage& stage = active_fault_->script.stages[active_fault_->stage];
  const int target = active_fault_->script.target;
  active_fault_->begun = true;
  active_fault_->until_us = now_us_ + stage.span_us;
  Emit(absl::StrCat("directed at n", target + 1, ": ", StageName(stage.kind)));
  switch (stage.kind) {
    case Kind::kHoldSent:
    case Kind::kHoldAnswered:
      return active_fault_->holds.Hold({target, active_fault_->script.slow,
                                        stage.kind == Kind::kHoldSent, stage.kinds, stage.copies});
    case Kind::kReleaseSent:
    case Kind::kReleaseAnswered:
      return ReleaseHeld(stage.kind == Kind::kReleaseSent, stage.in_order, stage.span_us);
    case Kind::kDepose:
      return Depose(stage.how);
    case Kind::kElectTarget:
    case Kind::kElectOther:
      return LetCampaign(stage.kind == Kind::kElectTarget);
    case Kind::kCutOff:
      return BlockTarget(stage.how);
    case Kind::kReconnect:
      return active_fault_->holds.Reconnect();
    case Kind::kWait:
      return;
    case Kind::kWork:
      active_fault_->works = true;
      return;
  }
}

bool Simulation::StageIsOver() const {
  if (now_us_ >= active_fault_->until_us) return true;
  const int target = active_fault_->script.target;
  switch (active_fault_->script.stages[active_fault_->stage].kind) {
    case Kind::kDepose:
      return !Leads(target) || Leader() != target;
    case Kind::kElectTarget:
      return Leads(target);
    case Kind::kElectOther:
      return Leader() >= 0 && Leader() != target;
    default:
      return false;
  }
}

void Simulation::EndStage() {
  const Kind kind = active_fault_->script.stages[active_fault_->stage].kind;
  if (kind == Kind::kDepose) active_fault_->holds.Reconnect();
  active_fault_->begun = false;
  ++active_fault_->stage;
}

// In the meantime, only the node that is to lead next may stand.
void Simulation::Depose(How how) {
  const std::vector<Stage>& stages = active_fault_->script.stages;
  const size_t next = active_fault_->stage + 1;
  LetCampaign(next < stages.size() && stages[next].kind == Kind::kElectTarget);
  Machine* const target = &machines_[static_cast<size_t>(active_fault_->script.target)];
  if (how == How::kPaused) return DoPause(target, DrawInjectionSpan(&active_fault_->random, 1'000));
  if (how != How::kRestarted) return BlockTarget(how);
  if (!target->up()) return;
  Stop(target);
  Start(target);
}

void Simulation::LetCampaign(bool target_only) {
  std::array<bool, kMaxNodes> may_campaign;
  may_campaign.fill(!target_only);
  may_campaign[static_cast<size_t>(active_fault_->script.target)] = target_only;
  active_fault_->holds.set_may_campaign(may_campaign);
}

void Simulation::BlockTarget(How how) {
  const int target = active_fault_->script.target;
  for (int other = 0; other < plan_.nodes; ++other) {
    if (other == target) continue;
    if (how != How::kDeaf) active_fault_->holds.Bar(target, other);
    if (how != How::kMute) active_fault_->holds.Bar(other, target);
  }
}

// The held messages count as under way all the time, so no partition stops them.
void Simulation::ReleaseHeld(bool from_target, bool in_order, int64_t span_us) {
  std::vector<Holds::Held> held = active_fault_->holds.Release(from_target);
  std::vector<int64_t> arrivals;
  for (size_t i = 0; i < held.size(); ++i) {
    arrivals.push_back(now_us_ + 1 + active_fault_->random.Between(0, span_us));
  }
  if (in_order) std::sort(arrivals.begin(), arrivals.end());
  for (size_t i = 0; i < held.size(); ++i) {
    Post(arrivals[i], held[i].to, std::move(held[i].message));
  }
}

// Reads at the target and writes at another node. Sessions carry what they saw from one to the
// other.
void Simulation::AskDirected() {
  const int target = active_fault_->script.target;
  const int leader = Leader();
  for (const bool reads : {false, true}) {
    if (active_fault_->asked == kDirectedAnInjection) return;
    const bool elsewhere = leader < 0 || leader == target;
    const int other =
        elsewhere ? (target + 1 + static_cast<int>(active_fault_->asked)) % plan_.nodes : leader;
    const uint32_t ordinal =
        kFirstDirected + active_fault_->injection * kDirectedAnInjection + active_fault_->asked++;
    const Attempt* attempt = clients_.Direct(ordinal, reads ? target : other, reads, now_us_);
    if (attempt == nullptr) continue;
    const int64_t delay_us = network_.ClientDelay(&active_fault_->random).us;
    events_.Push(now_us_ + delay_us, EventKind::kArrival, attempt->node, ordinal);
  }
}

void Simulation::EndFaultScript() {
  if (active_fault_ == nullptr) return;
  for (const bool from_target : {true, false}) ReleaseHeld(from_target, /*in_order=*/true, 0);
  Emit(absl::StrCat("directed at n", active_fault_->script.target + 1, ": over"));
  active_fault_.reset();
}

}  // namespace tidemark::simulation
