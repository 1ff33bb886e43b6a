// One client keeps more scans pending at a node than a step can answer, and each step that answers
// one takes time. Nothing else is wrong with the cluster, so all other clients must make progress.
#include "common/base/concat.h"
#include "verification/simulation/simulation.h"
#include "verification/simulation/units.h"

namespace tidemark::simulation {
namespace {

constexpr int64_t kGreedyFromUs = 1'000 * kMillisecondUs;  // the cluster has a leader by then
constexpr int64_t kGreedyUntilUs = 3'500 * kMillisecondUs;
constexpr uint32_t kConcurrentScans = 64;
constexpr int64_t kScanningStepUs = 10 * kMillisecondUs;
constexpr int64_t kMaxAnswerDelayUs = 1'500 * kMillisecondUs;
constexpr uint64_t kMaxUnappliedEntries = 10;

}  // namespace

void Simulation::ScheduleGreedyReaders() {
  events_.Push(kGreedyFromUs, EventKind::kGreedyScans, 0, kConcurrentScans);
}

void Simulation::SendGreedyScans(uint32_t count) {
  if (phase_ != Phase::kFaults || now_us_ >= kGreedyUntilUs) return;
  Machine* const machine = &machines_[static_cast<size_t>(plan_.greedy_reader->node)];
  if (count == kConcurrentScans) {
    burst_until_us_ = kGreedyUntilUs;
    RecordFaultEvent(Concat("a client begins to keep ", count, " scans open at ", machine->id));
  }
  for (uint32_t i = 0; i < count; ++i) {
    const protocol::ScanRequest scan{.prefer_follower = plan_.greedy_reader->prefer_follower};
    DeliverInput(machine, protocol::ClientRequest{{std::string(kGreedyReader)}, scan});
  }
}

void Simulation::OnGreedyReply(Machine* machine) {
  ++result_.greedy_scans;
  events_.Push(now_us_ + 1, EventKind::kGreedyScans, 0, 1);
  if (machine->busy_until_us > now_us_) return;
  machine->busy_until_us = now_us_ + kScanningStepUs;
  if (phase_ == Phase::kFaults) CheckProgressUnderScans(*machine);
}

void Simulation::CheckProgressUnderScans(const Machine& machine) {
  const uint64_t unapplied_entries =
      machine.server->raft().commit_index().value() - machine.server->applied_index().value();
  if (unapplied_entries > kMaxUnappliedEntries) {
    return safety_checker_.RecordViolation(
        "progress", Concat(machine.id, " answers scans, and has not applied ", unapplied_entries,
                           " committed entries"));
  }
  for (const Attempt& attempt : clients_.attempts()) {
    if (attempt.is_answered || attempt.boot_id == 0) continue;
    const int64_t waited_us = now_us_ - attempt.sent_us;
    if (waited_us <= kMaxAnswerDelayUs + StoreOptionsOf(*attempt.call).max_wait.us) continue;
    return safety_checker_.RecordViolation(
        "progress",
        Concat(Describe(*attempt.call), " has had no answer for ", waited_us / kMillisecondUs,
               " ms, while ", machine.id, " answers scans"));
  }
}

}  // namespace tidemark::simulation
