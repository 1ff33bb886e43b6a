#include "verification/simulation/faults/profiles.h"

#include <algorithm>
#include <iterator>

#include "verification/simulation/chance.h"
#include "verification/simulation/machines/network.h"

namespace tidemark::simulation {
namespace {

// Keeps only the faults that need no knowledge of the committed log, and the founders.
void KeepBasicFaults(Plan* plan) {
  constexpr InjectionKind kBasicKinds[] = {
      InjectionKind::kPartition, InjectionKind::kClog,      InjectionKind::kCrash,
      InjectionKind::kPause,     InjectionKind::kClockRate, InjectionKind::kClockJump,
      InjectionKind::kSlowDisk,  InjectionKind::kHungDisk,  InjectionKind::kTransfer};
  std::erase_if(plan->injection_kinds,
                [&](InjectionKind kind) { return !std::ranges::contains(kBasicKinds, kind); });
  plan->has_member_changes = false;
  plan->node_count = plan->founder_count;
}

// Lets `kind` be at least half of the faults, and in half of the seeds the only one.
void PreferInjection(InjectionKind kind, Random* random, Plan* plan) {
  if (ChancePercent(random, 50)) plan->injection_kinds.clear();
  plan->injection_kinds.resize(2 * plan->injection_kinds.size() + 1, kind);
  plan->injection_interval = Duration::Millis(random->Between(200, 1'000));
  plan->max_injection_duration = std::min(plan->max_injection_duration, Duration::Millis(2'000));
}

void DrawRewinds(uint32_t /*faults*/, Random* random, Plan* plan) {
  KeepBasicFaults(plan);
  PreferInjection(InjectionKind::kRewind, random, plan);
  plan->has_rewinds = true;
}

void DrawInterruptions(uint32_t /*faults*/, Random* random, Plan* plan) {
  plan->injection_kinds.clear();
  PreferInjection(InjectionKind::kInterruption, random, plan);
  plan->has_member_changes = true;
  plan->node_count =
      std::min(kMaxNodes, plan->founder_count + static_cast<int>(random->Between(1, 2)));
}

// Operators may change the members meanwhile, if there is a machine left for that.
void DrawMoves(uint32_t fault_mask, Random* random, Plan* plan) {
  KeepBasicFaults(plan);
  PreferInjection(InjectionKind::kMove, random, plan);
  plan->has_addresses = true;
  plan->has_member_changes = (fault_mask & kMemberChanges) != 0 &&
                             plan->founder_count + 1 < kMaxNodes && ChancePercent(random, 40);
  if (plan->has_member_changes) {
    plan->injection_kinds.resize(2 * plan->injection_kinds.size(), InjectionKind::kMemberChange);
    ++plan->node_count;
  }
  plan->spare_count = std::min(2, kMaxNodes - plan->node_count);
}

// With tiny limits each entry would need a round trip of its own.
void UseDefaultLimits(Plan* plan) {
  server::Options defaults;
  defaults.raft.heartbeat = plan->options.raft.heartbeat;
  defaults.raft.election_timeout_min = plan->options.raft.election_timeout_min;
  defaults.raft.election_timeout_max = plan->options.raft.election_timeout_max;
  defaults.raft.keep_log_bytes = plan->options.raft.keep_log_bytes;
  defaults.snapshot_log_bytes = plan->options.snapshot_log_bytes;
  defaults.snapshot_state_percent = plan->options.snapshot_state_percent;
  defaults.raft.log_on_disk = plan->options.raft.log_on_disk;
  plan->options = defaults;
  plan->client_timeout = defaults.request_timeout;
}

void RemoveAllFaults(Plan* plan) {
  KeepBasicFaults(plan);
  plan->injection_kinds.clear();
  plan->network = {plan->network.min_delay, plan->network.max_delay};
  plan->disk = {plan->disk.min_sync_time, plan->disk.max_sync_time};
}

// A link has room for the usual load, but a large value fills it for up to a second and a half.
void DrawLowBandwidth(Random* random, Plan* plan) {
  plan->options.mode = server::Mode::kServe;  // for the flow control of forwarded reads
  plan->options.applied_bytes_per_step = uint64_t{256} << 10;
  plan->segment_bytes = uint64_t{1} << 20;
  plan->max_large_value_bytes = random->Between(30'000, 200'000);
  plan->large_value_permille = static_cast<int>(random->Between(2, 8));
  plan->slowness->bytes_per_second = random->Between(130'000, 500'000);
  plan->slowness->largest_value_time =
      Duration::Millis(plan->max_large_value_bytes * 1'000 / plan->slowness->bytes_per_second);
}

void DrawSlowness(uint32_t fault_mask, Random* random, Plan* plan) {
  UseDefaultLimits(plan);
  SlownessPlan& slowness = plan->slowness.emplace();
  if (ChancePercent(random, 60)) slowness.starts_at_us = random->Between(0, 3'000'000);
  const auto draw_time = [&] {
    return Duration::Millis(ChancePercent(random, 25) ? 1'000 : random->Between(100, 1'000));
  };
  const int64_t slow_parts = random->Between(1, 7);  // as bits
  if ((slow_parts & 1) != 0) slowness.extra_round_trip = draw_time();
  if ((slow_parts & 2) != 0) slowness.extra_sync_time = draw_time();
  if ((slow_parts & 4) != 0) DrawLowBandwidth(random, plan);
  slowness.slow_disk_mask = ChancePercent(random, 70) ? ~0u : static_cast<uint32_t>(random->Next());
  // A corrupted state is only found out in time where messages are quick.
  std::erase(plan->injection_kinds, InjectionKind::kDivergedState);
  slowness.has_no_other_faults = plan->injection_kinds.empty() || ChancePercent(random, 50);
  if (!slowness.has_no_other_faults) return;
  RemoveAllFaults(plan);
  plan->has_addresses = (fault_mask & kMoves) != 0 && ChancePercent(random, 40);
}

}  // namespace

void DrawFaultProfile(const Settings& settings, Plan* plan) {
  struct FaultProfile {
    Fault fault;
    int min_founders, max_founders;
    int seed_percent;  // of the seeds
    void (*draw)(uint32_t faults, Random* random, Plan* plan);
  };
  constexpr FaultProfile kProfiles[] = {{kRewind, 1, kMaxNodes, 7, DrawRewinds},
                                        {kSlowCluster, 1, kMaxNodes, 5, DrawSlowness},
                                        {kMoves, 2, kMaxNodes - 1, 8, DrawMoves},
                                        {kMemberChanges, 3, kMaxNodes, 5, DrawInterruptions}};
  if (!plan->launch_times_us.empty()) return;
  Random random = MakeRandomStream(settings.seed, 22, 0);
  for (const FaultProfile& profile : kProfiles) {
    const bool is_drawn =
        ChancePercent(&random, profile.seed_percent) || plan->injection_kinds.empty();
    const bool is_applicable =
        plan->founder_count >= profile.min_founders && plan->founder_count <= profile.max_founders;
    if (is_drawn && is_applicable && (settings.fault_mask & profile.fault) != 0) {
      return profile.draw(settings.fault_mask, &random, plan);
    }
  }
}

void DrawGreedyReaders(const Settings& settings, Plan* plan) {
  Random random = MakeRandomStream(settings.seed, 32, 0);
  const bool is_applicable = plan->store && !plan->store->upgrade_at_us && !plan->slowness &&
                             !plan->has_addresses && plan->launch_times_us.empty() &&
                             (settings.fault_mask & kTinyLimits) != 0;
  if (!is_applicable || !ChancePercent(&random, 6)) return;
  RemoveAllFaults(plan);
  UseDefaultLimits(plan);
  plan->writer_limits = {};
  plan->large_value_permille = 0;
  // As on a network, but the states are tiny, so few answers must fill a step.
  plan->options.mode = server::Mode::kServe;
  plan->options.applied_bytes_per_step = uint64_t{256} << 10;
  plan->options.reply_bytes_per_step = 2'000;
  plan->greedy_reader = {static_cast<int>(random.Between(0, plan->node_count - 1)),
                         ChancePercent(&random, 80)};
}

void DrawClusterOutages(const Settings& settings, Plan* plan) {
  constexpr uint32_t kOutageFaults = kCrash | kPause | kClockSkew;
  if ((settings.fault_mask & kOutageFaults) != kOutageFaults) return;
  if (!plan->store || plan->store->upgrade_at_us || !plan->launch_times_us.empty()) return;
  const bool has_other_profile = plan->slowness || plan->has_addresses || plan->greedy_reader;
  if (has_other_profile) return;
  Random random = MakeRandomStream(settings.seed, 33, 0);
  if (!ChancePercent(&random, settings.fault_mask == kOutageFaults ? 100 : 10)) return;
  RemoveAllFaults(plan);
  UseDefaultLimits(plan);
  plan->options.counts_outages = true;
  plan->has_addresses = true;  // nodes report their clocks in their hellos
  plan->injection_kinds = {InjectionKind::kClusterOutage};
  plan->injection_interval = Duration::Millis(2'000);
  plan->cluster_outages.emplace();
  if (plan->node_count > 1 && ChancePercent(&random, 40)) {
    plan->cluster_outages->machine_with_wrong_clock = random.Between(0, plan->node_count - 1);
  }
}

}  // namespace tidemark::simulation
