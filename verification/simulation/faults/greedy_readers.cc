// One client keeps more scans open at a node than a step can answer, and each step that answers one
// takes time. Nothing else is wrong with the cluster, so all other clients must make progress.
#include "common/base/concat.h"
#include "verification/simulation/simulation.h"
#include "verification/simulation/units.h"

namespace tidemark::simulation {
namespace {

constexpr int64_t kGreedyFromUs = 1'000 * kMs;  // the cluster has a leader by then
constexpr int64_t kGreedyUntilUs = 3'500 * kMs;
constexpr uint32_t kOpenScans = 64;
constexpr int64_t kScanningStepUs = 10 * kMs;
constexpr int64_t kMaxAnswerDelayUs = 1'500 * kMs;
constexpr uint64_t kMaxUnapplied = 10;

}  // namespace

void Simulation::PlanGreedyReaders() {
  events_.Push(kGreedyFromUs, EventKind::kGreedy, 0, kOpenScans);
}

void Simulation::SendGreedyScans(uint32_t count) {
  if (phase_ != Phase::kFaults || now_us_ >= kGreedyUntilUs) return;
  Machine* const machine = &machines_[static_cast<size_t>(plan_.greedy->node)];
  if (count == kOpenScans) {
    burst_until_us_ = kGreedyUntilUs;
    Emit(Concat("a client begins to keep ", count, " scans open at ", machine->id));
  }
  for (uint32_t i = 0; i < count; ++i) {
    const protocol::ScanRequest scan{.prefer_follower = plan_.greedy->prefer_follower};
    Feed(machine, protocol::ClientRequest{{std::string(kGreedyReader)}, scan});
  }
}

void Simulation::TakeGreedyAnswer(Machine* machine) {
  ++result_.greedy_scans;
  events_.Push(now_us_ + 1, EventKind::kGreedy, 0, 1);
  if (machine->busy_until_us > now_us_) return;
  machine->busy_until_us = now_us_ + kScanningStepUs;
  if (phase_ == Phase::kFaults) CheckProgress(*machine);
}

void Simulation::CheckProgress(const Machine& machine) {
  const uint64_t unapplied =
      machine.server->raft().commit_index().value() - machine.server->applied().value();
  if (unapplied > kMaxUnapplied) {
    return safety_checker_.Fail(
        "progress", Concat(machine.id, " answers scans, and has not applied ", unapplied,
                           " committed entries"));
  }
  for (const Attempt& attempt : clients_.attempts()) {
    if (attempt.answered || attempt.boot_id == 0) continue;
    const int64_t waited_us = now_us_ - attempt.asked_us;
    if (waited_us <= kMaxAnswerDelayUs + ExtrasOf(*attempt.call).waits.us) continue;
    return safety_checker_.Fail(
        "progress", Concat(Describe(*attempt.call), " has had no answer for ", waited_us / kMs,
                           " ms, while ", machine.id, " answers scans"));
  }
}

}  // namespace tidemark::simulation
