// A fault that interrupts a change of the members where the nodes disagree most about who votes.
//
// The leader is cut off when it has appended the configuration, which few nodes get or none. The
// next leader's first entry reaches few nodes too, and then it dies. Often the faults end there,
// and the smallest majority without it must go on.
#include <algorithm>
#include <memory>
#include <utility>
#include <variant>

#include "common/base/concat.h"
#include "verification/simulation/chance.h"
#include "verification/simulation/simulation.h"
#include "verification/simulation/units.h"

namespace tidemark::simulation {
namespace {

// How long the fault waits for the configuration, and for the next leader.
constexpr int64_t kInterruptionTimeoutUs = 3 * kSecondUs;

}  // namespace

void Simulation::InjectInterruption(uint32_t ordinal, Random* random) {
  const int leader = FindLeader();
  if (interruption_ != nullptr || leader < 0 || safety_checker_.configuration() == nullptr) return;
  interruption_ = std::make_unique<Interruption>();
  interruption_->injection_ordinal = ordinal;
  interruption_->random = Random(random->Next());
  interruption_->waits_for_joint = ChancePercent(random, 80);
  const auto non_member = std::ranges::find_if(
      machines_, [this](const Machine& machine) { return !IsTargetMember(machine); });
  protocol::RequestBody operator_request = DrawOperatorRequest(random);
  if (non_member != machines_.end() && ChancePercent(random, 60)) {
    protocol::ChangeMember addition;
    addition.kind = protocol::ChangeMember::Kind::kAdd;
    addition.node = non_member->id;
    operator_request = protocol::WriteRequest{std::move(addition), {}};
  }
  SendOperatorRequest(std::move(operator_request), leader, ordinal, /*start_delay_us=*/0, random);
  SetInterruptionTimeout(kInterruptionTimeoutUs);
}

void Simulation::SetInterruptionTimeout(int64_t duration_us) {
  interruption_->deadline_us = now_us_ + duration_us;
  ScheduleFaultTimer(duration_us, interruption_->injection_ordinal);
}

// To be called before the messages of the step are sent.
void Simulation::AdvanceInterruption(const Machine& machine, const server::Output& out) {
  if (!machine.server->raft().is_leader() || interruption_->second_leader >= 0) return;
  Random* const random = &interruption_->random;
  const auto is_awaited_configuration = [&](const server::Record& record) {
    const auto* entry = std::get_if<raft::EntryRef>(&record);
    const raft::ConfigurationEntry* body = entry == nullptr ? nullptr : ConfigurationIn(**entry);
    return body != nullptr && (body->configuration.former || !interruption_->waits_for_joint);
  };
  if (interruption_->first_leader < 0) {
    if (std::ranges::none_of(out.records, is_awaited_configuration)) return;
    interruption_->first_leader = machine.number;
    CutFromMajority(machine, /*voters_percent=*/10, /*learners_percent=*/10);
    return SetInterruptionTimeout(kInterruptionTimeoutUs);
  }
  if (machine.number == interruption_->first_leader) return;
  interruption_->second_leader = machine.number;
  CutFromMajority(machine, /*voters_percent=*/15, /*learners_percent=*/80);
  SetInterruptionTimeout(random->Between(10, 50) * kMillisecondUs);
}

// The percentages are those of the nodes that the leader still reaches.
void Simulation::CutFromMajority(const Machine& leader, int voters_percent, int learners_percent) {
  const raft::Configuration& configuration = *leader.server->raft().log().configuration();
  for (const Machine& other : machines_) {
    const raft::ConfiguredMember* member = configuration.Find(other.id);
    const bool is_voter = member != nullptr && member->is_voter();
    if (ChancePercent(&interruption_->random, is_voter ? voters_percent : learners_percent)) {
      continue;
    }
    network_.SetCut(leader.number, other.number, true);
    network_.SetCut(other.number, leader.number, true);
  }
  RecordFaultEvent(Concat("the leader, ", leader.id, ", is cut off from most nodes"));
}

void Simulation::EndInterruption(uint32_t ordinal) {
  if (interruption_ == nullptr || interruption_->injection_ordinal != ordinal) return;
  if (now_us_ < interruption_->deadline_us) return;
  const std::unique_ptr<Interruption> interruption = std::move(interruption_);
  network_.Unpartition();
  RecordFaultEvent("the partition ends", R"({"heal": true})");
  if (interruption->second_leader < 0) return;
  Machine* const second_leader = &machines_[static_cast<size_t>(interruption->second_leader)];
  if (second_leader->is_up()) Crash(second_leader);
  const bool may_end_faults = settings_.checks_liveness && settings_.max_operations == 0;
  if (may_end_faults && ChancePercent(&interruption->random, 70)) {
    return EndFaults(/*heals_last=*/second_leader);
  }
  ScheduleRestart(interruption->random.Between(1, 3'000) * kMillisecondUs, *second_leader);
}

}  // namespace tidemark::simulation
