#include "verification/simulation/faults/profiles.h"

#include <algorithm>
#include <iterator>

#include "verification/simulation/chance.h"
#include "verification/simulation/machines/network.h"

namespace tidemark::simulation {
namespace {

// Keeps only the faults that need no knowledge of the committed log, and the founders.
void KeepPlainFaults(Plan* plan) {
  constexpr InjectionKind kPlain[] = {
      InjectionKind::kPartition, InjectionKind::kClog,      InjectionKind::kCrash,
      InjectionKind::kPause,     InjectionKind::kClockRate, InjectionKind::kClockJump,
      InjectionKind::kSlowDisk,  InjectionKind::kHungDisk,  InjectionKind::kTransfer};
  std::erase_if(plan->injections, [&](InjectionKind kind) {
    return std::find(std::begin(kPlain), std::end(kPlain), kind) == std::end(kPlain);
  });
  plan->members_change = false;
  plan->nodes = plan->founders;
}

// Lets `kind` be at least half of the faults, and in half of the seeds the only one.
void Prefer(InjectionKind kind, Random* random, Plan* plan) {
  if (ChancePercent(random, 50)) plan->injections.clear();
  plan->injections.resize(2 * plan->injections.size() + 1, kind);
  plan->injection_interval = Duration::Millis(random->Between(200, 1'000));
  plan->injection_span = std::min(plan->injection_span, Duration::Millis(2'000));
}

void DrawRewinds(uint32_t /*faults*/, Random* random, Plan* plan) {
  KeepPlainFaults(plan);
  Prefer(InjectionKind::kRewind, random, plan);
  plan->rewinds = true;
}

void DrawInterruptions(uint32_t /*faults*/, Random* random, Plan* plan) {
  plan->injections.clear();
  Prefer(InjectionKind::kInterruption, random, plan);
  plan->members_change = true;
  plan->nodes = std::min(kMaxNodes, plan->founders + static_cast<int>(random->Between(1, 2)));
}

// Operators may change the members meanwhile, if there is a machine left for that.
void DrawMoves(uint32_t faults, Random* random, Plan* plan) {
  KeepPlainFaults(plan);
  Prefer(InjectionKind::kMove, random, plan);
  plan->addresses = true;
  plan->members_change =
      (faults & kMembers) != 0 && plan->founders + 1 < kMaxNodes && ChancePercent(random, 40);
  if (plan->members_change) {
    plan->injections.resize(2 * plan->injections.size(), InjectionKind::kMembers);
    ++plan->nodes;
  }
  plan->spares = std::min(2, kMaxNodes - plan->nodes);
}

// With tiny limits each entry would need a round trip of its own.
void UseUsualLimits(Plan* plan) {
  server::Options usual;
  usual.raft.heartbeat = plan->options.raft.heartbeat;
  usual.raft.election_timeout_min = plan->options.raft.election_timeout_min;
  usual.raft.election_timeout_max = plan->options.raft.election_timeout_max;
  usual.raft.keep_log_bytes = plan->options.raft.keep_log_bytes;
  usual.snapshot_log_bytes = plan->options.snapshot_log_bytes;
  usual.snapshot_state_percent = plan->options.snapshot_state_percent;
  usual.raft.log_on_disk = plan->options.raft.log_on_disk;
  plan->options = usual;
  plan->client_timeout = usual.request_timeout;
}

void RemoveAllFaults(Plan* plan) {
  KeepPlainFaults(plan);
  plan->injections.clear();
  plan->network = {plan->network.delay_min, plan->network.delay_max};
  plan->disk = {plan->disk.sync_min, plan->disk.sync_max};
}

// A link has room for the usual load, but a large value fills it for up to a second and a half.
void DrawThinLinks(Random* random, Plan* plan) {
  // As in `node serve`, where this also turns on the flow control of forwarded reads.
  plan->options.applied_bytes_per_step = uint64_t{256} << 10;
  plan->segment_bytes = uint64_t{1} << 20;
  plan->large_bytes = random->Between(30'000, 200'000);
  plan->large_permille = static_cast<int>(random->Between(2, 8));
  plan->slow->bytes_per_second = random->Between(130'000, 500'000);
  plan->slow->largest = Duration::Millis(plan->large_bytes * 1'000 / plan->slow->bytes_per_second);
}

void DrawSlowness(uint32_t faults, Random* random, Plan* plan) {
  UseUsualLimits(plan);
  SlowPlan& slow = plan->slow.emplace();
  if (ChancePercent(random, 60)) slow.from_us = random->Between(0, 3'000'000);
  const auto draw_time = [&] {
    return Duration::Millis(ChancePercent(random, 25) ? 1'000 : random->Between(100, 1'000));
  };
  const int64_t what = random->Between(1, 7);  // as bits
  if ((what & 1) != 0) slow.round_trip = draw_time();
  if ((what & 2) != 0) slow.sync = draw_time();
  if ((what & 4) != 0) DrawThinLinks(random, plan);
  slow.disks = ChancePercent(random, 70) ? ~0u : static_cast<uint32_t>(random->Next());
  // A corrupted state is only found out in time where messages are quick.
  std::erase(plan->injections, InjectionKind::kOddState);
  slow.healthy = plan->injections.empty() || ChancePercent(random, 50);
  if (!slow.healthy) return;
  RemoveAllFaults(plan);
  plan->addresses = (faults & kMoves) != 0 && ChancePercent(random, 40);
}

}  // namespace

void DrawFaultProfile(const Settings& settings, Plan* plan) {
  struct FaultProfile {
    Fault fault;
    int min_founders, max_founders;
    int percent;  // of the seeds
    void (*draw)(uint32_t faults, Random* random, Plan* plan);
  };
  constexpr FaultProfile kProfiles[] = {{kRewind, 1, kMaxNodes, 7, DrawRewinds},
                                        {kSlow, 1, kMaxNodes, 5, DrawSlowness},
                                        {kMoves, 2, kMaxNodes - 1, 8, DrawMoves},
                                        {kMembers, 3, kMaxNodes, 5, DrawInterruptions}};
  if (!plan->launch_us.empty()) return;
  Random random = Chance(settings.seed, 22, 0);
  for (const FaultProfile& profile : kProfiles) {
    const bool drawn = ChancePercent(&random, profile.percent) || plan->injections.empty();
    const bool fits =
        plan->founders >= profile.min_founders && plan->founders <= profile.max_founders;
    if (drawn && fits && (settings.faults & profile.fault) != 0) {
      return profile.draw(settings.faults, &random, plan);
    }
  }
}

void DrawGreedyReaders(const Settings& settings, Plan* plan) {
  Random random = Chance(settings.seed, 32, 0);
  const bool fits = plan->store && !plan->store->upgrade_us && !plan->slow && !plan->addresses &&
                    plan->launch_us.empty() && (settings.faults & kLimits) != 0;
  if (!fits || !ChancePercent(&random, 6)) return;
  RemoveAllFaults(plan);
  UseUsualLimits(plan);
  plan->writers = {};
  plan->large_permille = 0;
  // As on a network, but the states are tiny, so few answers must fill a step.
  plan->options.applied_bytes_per_step = uint64_t{256} << 10;
  plan->options.answer_bytes_per_step = 2'000;
  plan->greedy = {static_cast<int>(random.Between(0, plan->nodes - 1)), ChancePercent(&random, 80)};
}

}  // namespace tidemark::simulation
