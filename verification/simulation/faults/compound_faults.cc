#include "verification/simulation/faults/compound_faults.h"

#include <algorithm>
#include <vector>

#include "verification/simulation/chance.h"
#include "verification/simulation/faults/profiles.h"
#include "verification/simulation/machines/network.h"

namespace tidemark::simulation {
namespace {

struct FaultOdds {
  Fault fault;
  InjectionKind kind;
  int min_nodes;
  int seed_percent;
};

constexpr FaultOdds kFaultOdds[] = {
    {kDirected, InjectionKind::kDirected, 2, 30},
    {kFullDisk, InjectionKind::kFullDisk, 1, 15},
    {kHungDisk, InjectionKind::kHungDisk, 1, 20},
    {kSlowSyncs, InjectionKind::kSlowSyncs, 1, 10},
    {kCatchUp, InjectionKind::kCatchUp, 2, 15},
    {kFullTail, InjectionKind::kFullTail, 2, 8},
    {kDivergedState, InjectionKind::kDivergedState, 3, 12},
    {kRestoredDisks, InjectionKind::kRestoreAllDisks, 1, 6},
    {kForcedCluster, InjectionKind::kForceNewCluster, 1, 5},
};

void DrawInjections(uint32_t fault_mask, Random* random, Plan* plan) {
  std::vector<InjectionKind> possible_kinds;
  for (const FaultOdds& odds : kFaultOdds) {
    if ((fault_mask & odds.fault) == 0 || plan->node_count < odds.min_nodes) continue;
    possible_kinds.push_back(odds.kind);
    if (ChancePercent(random, odds.seed_percent)) plan->injection_kinds.push_back(odds.kind);
  }
  // If only these faults were asked for, every seed gets them.
  if (plan->injection_kinds.empty()) plan->injection_kinds = possible_kinds;
}

// If one of two disks is dead, there is no majority, and no other node can lead.
void DrawTwoNodeDiskFaults(uint32_t fault_mask, Random* random, Plan* plan) {
  if (plan->node_count != 2 || !ChancePercent(random, 50)) return;
  if ((fault_mask & kHungDisk) != 0) plan->injection_kinds.push_back(InjectionKind::kHungDisk);
  if ((fault_mask & kFullDisk) != 0) plan->injection_kinds.push_back(InjectionKind::kFullDisk);
}

// Uses random numbers of its own, so that everything else that a seed draws stays the same.
void DrawRollback(const Settings& settings, Plan* plan) {
  Random random = MakeRandomStream(settings.seed, 17, 0);
  if ((settings.fault_mask & kRollback) == 0 || plan->node_count < 3) return;
  const bool replaces_history = std::ranges::any_of(plan->injection_kinds, [](InjectionKind kind) {
    return kind == InjectionKind::kRestoreAllDisks || kind == InjectionKind::kForceNewCluster;
  });
  if (replaces_history) return;  // the whole history is replaced instead
  if (!ChancePercent(&random, 15) && !plan->injection_kinds.empty()) return;
  plan->injection_kinds.push_back(InjectionKind::kRollback);
  plan->injection_kinds.push_back(InjectionKind::kRollback);
}

// Uses random numbers of its own, as above.
void DrawTransfers(const Settings& settings, Plan* plan) {
  Random random = MakeRandomStream(settings.seed, 18, 0);
  if ((settings.fault_mask & kTransfer) == 0 || plan->node_count < 2) return;
  if (!ChancePercent(&random, 15) && !plan->injection_kinds.empty()) return;
  plan->injection_kinds.push_back(InjectionKind::kTransfer);
  plan->injection_kinds.push_back(InjectionKind::kTransfer);
}

// Operators change the members. There are more machines than members then. Uses random numbers of
// its own, as above. It is left out where the whole history is replaced, where a member's state is
// wrong, and where all nodes are launched one by one.
void DrawMembers(const Settings& settings, Plan* plan) {
  Random random = MakeRandomStream(settings.seed, 19, 0);
  if ((settings.fault_mask & kMemberChanges) == 0 || !plan->launch_times_us.empty()) return;
  const bool is_excluded = std::ranges::any_of(plan->injection_kinds, [](InjectionKind kind) {
    return kind == InjectionKind::kRestoreAllDisks || kind == InjectionKind::kForceNewCluster ||
           kind == InjectionKind::kDivergedState;
  });
  if (is_excluded || (!ChancePercent(&random, 15) && !plan->injection_kinds.empty())) return;
  plan->has_member_changes = true;
  plan->injection_kinds.push_back(InjectionKind::kMemberChange);
  plan->injection_kinds.push_back(InjectionKind::kMemberChange);
  plan->node_count =
      std::min(kMaxNodes, plan->founder_count + static_cast<int>(random.Between(1, 3)));
}

// Uses random numbers of its own, as above. It is left out where the whole history is replaced, and
// where other machines may have lost their data, or have a wrong state, without knowing it.
void DrawSecondCluster(const Settings& settings, Plan* plan) {
  Random random = MakeRandomStream(settings.seed, 20, 0);
  if ((settings.fault_mask & kSecondCluster) == 0 || plan->node_count < 3) return;
  const bool is_excluded = std::ranges::any_of(plan->injection_kinds, [](InjectionKind kind) {
    return kind == InjectionKind::kRestoreAllDisks || kind == InjectionKind::kForceNewCluster ||
           kind == InjectionKind::kDivergedState || kind == InjectionKind::kRollback;
  });
  if (is_excluded || plan->has_member_changes || !plan->launch_times_us.empty()) return;
  if (!ChancePercent(&random, 15) && !plan->injection_kinds.empty()) return;
  plan->injection_kinds.push_back(InjectionKind::kSecondCluster);
  plan->injection_kinds.push_back(InjectionKind::kSecondCluster);
}

// A directed fault needs seconds, and if others interrupt it, little of it is played.
void DrawDirectedOnly(uint32_t fault_mask, Random* random, Plan* plan) {
  if ((fault_mask & kDirected) == 0 || plan->node_count < 2 || !ChancePercent(random, 20)) return;
  plan->injection_kinds = {InjectionKind::kDirected};
  plan->injection_interval = Duration::Millis(random->Between(50, 400));
  plan->max_injection_duration = Duration::Millis(30'000);
  plan->network.loss_permille = 0;
  plan->network.late_permille = 0;
}

void DrawClientFaults(uint32_t fault_mask, Random* random, Plan* plan) {
  if ((fault_mask & kGuessedNames) != 0 && ChancePercent(random, 20)) {
    plan->guessed_fate_permille = static_cast<int>(random->Between(1, 100));
  }
  if ((fault_mask & kDuplicateRequests) != 0 && ChancePercent(random, 40)) {
    plan->duplicate_request_permille = static_cast<int>(random->Between(1, 200));
  }
  if ((fault_mask & kSharedSessions) != 0 && ChancePercent(random, 40)) {
    plan->shared_session_percent = static_cast<int>(random->Between(0, 60));
    plan->shared_writer_percent = static_cast<int>(random->Between(0, 40));
  }
  if ((fault_mask & kLargeValues) != 0 && ChancePercent(random, 25)) {
    // A record must fit into a segment.
    plan->max_large_value_bytes =
        random->Between(100, static_cast<int64_t>(plan->segment_bytes / 4));
    plan->large_value_permille = static_cast<int>(random->Between(1, 150));
  }
}

// A node's writer is forgotten as soon as others have registered a few. This excludes snapshots,
// because a state that storage restores has the usual limits.
void DrawWriterLimits(uint32_t fault_mask, Random* random, Plan* plan) {
  if ((fault_mask & kTinyLimits) == 0 || !ChancePercent(random, 8)) return;
  plan->options.snapshot_log_bytes = 0;
  plan->options.snapshot_state_percent.reset();
  plan->options.raft.log_on_disk = false;
  plan->writer_limits.max_node_writers =
      static_cast<size_t>(plan->node_count + random->Between(0, 3));
  plan->writer_limits.max_client_writers = static_cast<size_t>(random->Between(1, 8));
  plan->writer_limits.max_outcomes_per_writer = static_cast<size_t>(random->Between(1, 20));
  // There is room for all outcomes, but not for everything that transactions have read.
  constexpr size_t kMaxOutcomeBytes = 240;  // of an outcome without that
  const size_t writer_count =
      std::max(plan->writer_limits.max_node_writers, plan->writer_limits.max_client_writers);
  plan->writer_limits.max_outcome_bytes =
      writer_count * plan->writer_limits.max_outcomes_per_writer * kMaxOutcomeBytes;
}

// Limits what is not committed. One entry is always accepted, and sometimes no second one.
void DrawUncommittedLimits(uint32_t fault_mask, Random* random, Plan* plan) {
  if ((fault_mask & kTinyLimits) == 0 || !ChancePercent(random, 10)) return;
  plan->options.raft.max_uncommitted_entries = static_cast<uint64_t>(random->Between(1, 30));
  plan->options.raft.max_uncommitted_bytes = static_cast<uint64_t>(random->Between(100, 20'000));
}

// Launches nodes 0 to 300 ms apart, as Maelstrom does, which ignores a node forever once it has
// sent a message to one that was not launched yet. The founder is the first to speak, after 250 ms,
// so it is launched less than that before the last node.
void DrawLaunches(const Settings& settings, Plan* plan) {
  constexpr Duration kFounderDelay = Duration::Millis(250);
  Random random = MakeRandomStream(settings.seed, 16, 0);
  if ((settings.fault_mask & kStaggeredLaunch) == 0 || plan->node_count < 2 ||
      !ChancePercent(&random, 15)) {
    return;
  }
  for (int i = 0; i < plan->node_count; ++i) {
    plan->launch_times_us.push_back(random.Between(0, 300'000));
  }
  const int64_t last_launch_us = *std::ranges::max_element(plan->launch_times_us);
  plan->launch_times_us[0] =
      std::max(plan->launch_times_us[0], last_launch_us - kFounderDelay.us + 1);
  plan->options.bootstrap_after = kFounderDelay;
  plan->options.raft.silent_until_contacted = true;
  plan->options.request_timeout = Duration::Millis(900);
}

void DrawPrograms(const Settings& settings, Plan* plan) {
  Random random = MakeRandomStream(settings.seed, 21, 0);
  const bool has_programs =
      (settings.fault_mask & kSharedSessions) != 0 && ChancePercent(&random, 25);
  if (!has_programs && !plan->has_rewinds) return;
  // The other clients are checked against one log.
  plan->programs.operation_percent =
      plan->has_rewinds ? 100 : static_cast<int>(random.Between(10, 40));
  plan->programs.program_count = static_cast<size_t>(random.Between(1, 4));
  plan->programs.sessions_per_program = static_cast<size_t>(random.Between(1, 4));
  plan->programs.attempt_timeout =
      Duration::Millis(plan->slowness ? 2'000 : random.Between(50, 2'000));
  if (ChancePercent(&random, 50)) {
    plan->programs.late_reply_permille = static_cast<int>(random.Between(1, 30));
  }
  // Operators need the committed log, so programs stand in for them.
  const bool changes_members = plan->has_rewinds && (settings.fault_mask & kMemberChanges) != 0 &&
                               ChancePercent(&random, 30);
  if (changes_members) {
    plan->programs.member_change_permille = static_cast<int>(random.Between(2, 20));
  }
}

}  // namespace

void DrawCompoundFaults(const Settings& settings, Plan* plan) {
  Random random = MakeRandomStream(settings.seed, 14, 0);
  const uint32_t fault_mask = settings.fault_mask;
  DrawInjections(fault_mask, &random, plan);
  DrawDirectedOnly(fault_mask, &random, plan);
  if ((fault_mask & (kFullDisk | kFullTail)) != 0 && ChancePercent(&random, 60)) {
    plan->segment_bytes = uint64_t{16} << 10;
  }
  DrawClientFaults(fault_mask, &random, plan);
  DrawWriterLimits(fault_mask, &random, plan);
  DrawUncommittedLimits(fault_mask, &random, plan);
  DrawTwoNodeDiskFaults(fault_mask, &random, plan);
  DrawLaunches(settings, plan);
  DrawRollback(settings, plan);
  DrawTransfers(settings, plan);
  DrawMembers(settings, plan);
  DrawSecondCluster(settings, plan);
  DrawFaultProfile(settings, plan);
  DrawPrograms(settings, plan);
}

}  // namespace tidemark::simulation
