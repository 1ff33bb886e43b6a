// A fault that interrupts a change of the members where the nodes disagree most about who votes.
//
// The leader is cut off when it has appended the configuration, which few nodes get or none. The
// next leader's first entry reaches few nodes too, and then it dies. Often the faults end there,
// and the smallest majority without it must go on.
#include <algorithm>
#include <memory>
#include <utility>
#include <variant>

#include "absl/strings/str_cat.h"
#include "verification/simulation/chance.h"
#include "verification/simulation/simulation.h"
#include "verification/simulation/units.h"

namespace tidemark::simulation {
namespace {

// How long the fault waits for the configuration, and for the next leader.
constexpr int64_t kInterruptionWaitsUs = 3 * kSecondUs;

}  // namespace

void Simulation::DoInterruption(uint32_t ordinal, Random* random) {
  const int leader = Leader();
  if (interruption_ != nullptr || leader < 0 || safety_checker_.configuration() == nullptr) return;
  interruption_ = std::make_unique<Interruption>();
  interruption_->injection = ordinal;
  interruption_->random = Random(random->Next());
  interruption_->only_joint = ChancePercent(random, 80);
  const auto outside = std::find_if(machines_.begin(), machines_.end(),
                                    [this](const Machine& one) { return !IsWanted(one); });
  protocol::RequestBody order = DrawOrder(random);
  if (outside != machines_.end() && ChancePercent(random, 60)) {
    protocol::ChangeMember add;
    add.kind = protocol::ChangeMember::Kind::kAdd;
    add.node = outside->id;
    order = protocol::WriteRequest{std::move(add), {}};
  }
  Order(std::move(order), leader, ordinal, /*starts_us=*/0, random);
  AwaitInInterruption(kInterruptionWaitsUs);
}

void Simulation::AwaitInInterruption(int64_t span_us) {
  interruption_->until_us = now_us_ + span_us;
  UndoAfter(span_us, interruption_->injection);
}

// To be called before the messages of the step are sent.
void Simulation::WatchInterruption(const Machine& machine, const server::Output& out) {
  if (!machine.server->raft().leads() || interruption_->second >= 0) return;
  Random* const random = &interruption_->random;
  const auto configures = [&](const server::Record& record) {
    const auto* entry = std::get_if<raft::EntryRef>(&record);
    const raft::ConfigurationEntry* body = entry == nullptr ? nullptr : ConfigurationIn(**entry);
    return body != nullptr && (body->configuration.former || !interruption_->only_joint);
  };
  if (interruption_->first < 0) {
    if (std::none_of(out.records.begin(), out.records.end(), configures)) return;
    interruption_->first = machine.number;
    CutFromMajority(machine, /*voters_percent=*/10, /*learners_percent=*/10);
    return AwaitInInterruption(kInterruptionWaitsUs);
  }
  if (machine.number == interruption_->first) return;
  interruption_->second = machine.number;
  CutFromMajority(machine, /*voters_percent=*/15, /*learners_percent=*/80);
  AwaitInInterruption(random->Between(10, 50) * kMs);
}

// The percentages are those of the nodes that the leader still reaches.
void Simulation::CutFromMajority(const Machine& leader, int voters_percent, int learners_percent) {
  const raft::Configuration& configuration = *leader.server->raft().log().configuration();
  for (const Machine& other : machines_) {
    const raft::ConfiguredMember* member = configuration.Find(other.id);
    const bool votes = member != nullptr && member->votes();
    if (ChancePercent(&interruption_->random, votes ? voters_percent : learners_percent)) continue;
    network_.Cut(leader.number, other.number, true);
    network_.Cut(other.number, leader.number, true);
  }
  Emit(absl::StrCat("the leader, ", leader.id, ", is cut off from most nodes"));
}

void Simulation::EndInterruption(uint32_t ordinal) {
  if (interruption_ == nullptr || interruption_->injection != ordinal) return;
  if (now_us_ < interruption_->until_us) return;
  const std::unique_ptr<Interruption> ended = std::move(interruption_);
  network_.Unpartition();
  Emit("the partition ends", R"({"heal": true})");
  if (ended->second < 0) return;
  Machine* const second = &machines_[static_cast<size_t>(ended->second)];
  if (second->up()) Crash(second);
  const bool may_end = settings_.liveness && settings_.operations == 0;
  if (may_end && ChancePercent(&ended->random, 70)) return EndFaults(/*heals_last=*/second);
  LaunchAfter(ended->random.Between(1, 3'000) * kMs, *second);
}

}  // namespace tidemark::simulation
