#include "verification/simulation/faults/compound_faults.h"

#include <algorithm>
#include <vector>

#include "verification/simulation/chance.h"
#include "verification/simulation/faults/profiles.h"
#include "verification/simulation/machines/network.h"

namespace tidemark::simulation {
namespace {

struct Offer {
  Fault fault;
  InjectionKind kind;
  int nodes;    // the least number
  int percent;  // of the seeds
};

constexpr Offer kOffers[] = {
    {kDirected, InjectionKind::kDirected, 2, 30}, {kFullDisk, InjectionKind::kFullDisk, 1, 15},
    {kHungDisk, InjectionKind::kHungDisk, 1, 20}, {kSlowSyncs, InjectionKind::kSlowSyncs, 1, 10},
    {kCatchUp, InjectionKind::kCatchUp, 2, 15},   {kFullTail, InjectionKind::kFullTail, 2, 8},
    {kOddState, InjectionKind::kOddState, 3, 12}, {kRestored, InjectionKind::kRestored, 1, 6},
    {kForced, InjectionKind::kForced, 1, 5},
};

void DrawInjections(uint32_t faults, Random* random, Plan* plan) {
  std::vector<InjectionKind> possible;
  for (const Offer& offer : kOffers) {
    if ((faults & offer.fault) == 0 || plan->nodes < offer.nodes) continue;
    possible.push_back(offer.kind);
    if (ChancePercent(random, offer.percent)) plan->injections.push_back(offer.kind);
  }
  // If only these faults were asked for, every seed gets them.
  if (plan->injections.empty()) plan->injections = possible;
}

// If one of two disks is dead, there is no majority, and no other node can lead.
void DrawPair(uint32_t faults, Random* random, Plan* plan) {
  if (plan->nodes != 2 || !ChancePercent(random, 50)) return;
  if ((faults & kHungDisk) != 0) plan->injections.push_back(InjectionKind::kHungDisk);
  if ((faults & kFullDisk) != 0) plan->injections.push_back(InjectionKind::kFullDisk);
}

// Uses random numbers of its own, so that everything else that a seed draws stays the same.
void DrawRollback(const Settings& settings, Plan* plan) {
  Random random = Chance(settings.seed, 17, 0);
  if ((settings.faults & kRollback) == 0 || plan->nodes < 3) return;
  const bool replaced =
      std::any_of(plan->injections.begin(), plan->injections.end(), [](InjectionKind kind) {
        return kind == InjectionKind::kRestored || kind == InjectionKind::kForced;
      });
  if (replaced) return;  // the whole history is replaced instead
  if (!ChancePercent(&random, 15) && !plan->injections.empty()) return;
  plan->injections.push_back(InjectionKind::kRollback);
  plan->injections.push_back(InjectionKind::kRollback);
}

// Uses random numbers of its own, as above.
void DrawTransfers(const Settings& settings, Plan* plan) {
  Random random = Chance(settings.seed, 18, 0);
  if ((settings.faults & kTransfer) == 0 || plan->nodes < 2) return;
  if (!ChancePercent(&random, 15) && !plan->injections.empty()) return;
  plan->injections.push_back(InjectionKind::kTransfer);
  plan->injections.push_back(InjectionKind::kTransfer);
}

// Operators change the members. There are more machines than members then. Uses random numbers of
// its own, as above. It is left out where the whole history is replaced, where a member's state is
// wrong, and where all nodes are launched one by one.
void DrawMembers(const Settings& settings, Plan* plan) {
  Random random = Chance(settings.seed, 19, 0);
  if ((settings.faults & kMembers) == 0 || !plan->launch_us.empty()) return;
  const bool excluded =
      std::any_of(plan->injections.begin(), plan->injections.end(), [](InjectionKind kind) {
        return kind == InjectionKind::kRestored || kind == InjectionKind::kForced ||
               kind == InjectionKind::kOddState;
      });
  if (excluded || (!ChancePercent(&random, 15) && !plan->injections.empty())) return;
  plan->members_change = true;
  plan->injections.push_back(InjectionKind::kMembers);
  plan->injections.push_back(InjectionKind::kMembers);
  plan->nodes = std::min(kMaxNodes, plan->founders + static_cast<int>(random.Between(1, 3)));
}

// Uses random numbers of its own, as above. It is left out where the whole history is replaced, and
// where other machines may have lost their data, or have a wrong state, without knowing it.
void DrawSecondCluster(const Settings& settings, Plan* plan) {
  Random random = Chance(settings.seed, 20, 0);
  if ((settings.faults & kSecondCluster) == 0 || plan->nodes < 3) return;
  const bool excluded =
      std::any_of(plan->injections.begin(), plan->injections.end(), [](InjectionKind kind) {
        return kind == InjectionKind::kRestored || kind == InjectionKind::kForced ||
               kind == InjectionKind::kOddState || kind == InjectionKind::kRollback;
      });
  if (excluded || plan->members_change || !plan->launch_us.empty()) return;
  if (!ChancePercent(&random, 15) && !plan->injections.empty()) return;
  plan->injections.push_back(InjectionKind::kSecondCluster);
  plan->injections.push_back(InjectionKind::kSecondCluster);
}

// A directed fault needs seconds, and if others interrupt it, little of it is played.
void DrawCalm(uint32_t faults, Random* random, Plan* plan) {
  if ((faults & kDirected) == 0 || plan->nodes < 2 || !ChancePercent(random, 20)) return;
  plan->injections = {InjectionKind::kDirected};
  plan->injection_interval = Duration::Millis(random->Between(50, 400));
  plan->injection_span = Duration::Millis(30'000);
  plan->network.loss_permille = 0;
  plan->network.late_permille = 0;
}

void DrawClients(uint32_t faults, Random* random, Plan* plan) {
  if ((faults & kGuessing) != 0 && ChancePercent(random, 20)) {
    plan->guessing_permille = static_cast<int>(random->Between(1, 100));
  }
  if ((faults & kDoubling) != 0 && ChancePercent(random, 40)) {
    plan->doubling_permille = static_cast<int>(random->Between(1, 200));
  }
  if ((faults & kSharing) != 0 && ChancePercent(random, 40)) {
    plan->together_percent = static_cast<int>(random->Between(0, 60));
    plan->lent_percent = static_cast<int>(random->Between(0, 40));
  }
  if ((faults & kLargeValues) != 0 && ChancePercent(random, 25)) {
    // A record must fit into a segment.
    plan->large_bytes = random->Between(100, static_cast<int64_t>(plan->segment_bytes / 4));
    plan->large_permille = static_cast<int>(random->Between(1, 150));
  }
}

// A node's writer is forgotten as soon as others have opened a few. This excludes snapshots,
// because a state that storage restores has the usual limits.
void DrawMemory(uint32_t faults, Random* random, Plan* plan) {
  if ((faults & kLimits) == 0 || !ChancePercent(random, 8)) return;
  plan->options.snapshot_log_bytes = 0;
  plan->options.snapshot_state_percent.reset();
  plan->options.raft.log_on_disk = false;
  plan->writers.max_writers = static_cast<size_t>(plan->nodes + random->Between(0, 3));
  plan->writers.max_clients = static_cast<size_t>(random->Between(1, 8));
  plan->writers.max_outcomes = static_cast<size_t>(random->Between(1, 20));
  // There is room for all outcomes, but not for everything that transactions have read.
  constexpr size_t kMaxBytes = 240;  // of an outcome without that
  const size_t writer_count = std::max(plan->writers.max_writers, plan->writers.max_clients);
  plan->writers.max_outcome_bytes = writer_count * plan->writers.max_outcomes * kMaxBytes;
}

// Limits what is not committed. One entry is always accepted, and sometimes no second one.
void DrawTail(uint32_t faults, Random* random, Plan* plan) {
  if ((faults & kLimits) == 0 || !ChancePercent(random, 10)) return;
  plan->options.raft.max_uncommitted_entries = static_cast<uint64_t>(random->Between(1, 30));
  plan->options.raft.max_uncommitted_bytes = static_cast<uint64_t>(random->Between(100, 20'000));
}

// Launches nodes 0 to 300 ms apart, as Maelstrom does, which ignores a node forever once it has
// sent a message to one that was not launched yet. The founder is the first to speak, after 250 ms,
// so it is launched less than that before the last node.
void DrawLaunches(const Settings& settings, Plan* plan) {
  constexpr Duration kFounderWaits = Duration::Millis(250);
  Random random = Chance(settings.seed, 16, 0);
  if ((settings.faults & kLaunches) == 0 || plan->nodes < 2 || !ChancePercent(&random, 15)) return;
  for (int i = 0; i < plan->nodes; ++i) plan->launch_us.push_back(random.Between(0, 300'000));
  const int64_t last = *std::max_element(plan->launch_us.begin(), plan->launch_us.end());
  plan->launch_us[0] = std::max(plan->launch_us[0], last - kFounderWaits.us + 1);
  plan->options.bootstrap_after = kFounderWaits;
  plan->options.raft.silent_until_contacted = true;
  plan->options.request_timeout = Duration::Millis(900);
}

void DrawPrograms(const Settings& settings, Plan* plan) {
  Random random = Chance(settings.seed, 21, 0);
  const bool some = (settings.faults & kSharing) != 0 && ChancePercent(&random, 25);
  if (!some && !plan->rewinds) return;
  // The other clients are checked against one log.
  plan->programs.percent = plan->rewinds ? 100 : static_cast<int>(random.Between(10, 40));
  plan->programs.count = static_cast<size_t>(random.Between(1, 4));
  plan->programs.sessions = static_cast<size_t>(random.Between(1, 4));
  plan->programs.attempt_timeout = Duration::Millis(plan->slow ? 2'000 : random.Between(50, 2'000));
  if (ChancePercent(&random, 50))
    plan->programs.late_permille = static_cast<int>(random.Between(1, 30));
  // Operators need the committed log, so programs stand in for them.
  const bool changes =
      plan->rewinds && (settings.faults & kMembers) != 0 && ChancePercent(&random, 30);
  if (changes) plan->programs.change_permille = static_cast<int>(random.Between(2, 20));
}

}  // namespace

void DrawMix(const Settings& settings, Plan* plan) {
  Random random = Chance(settings.seed, 14, 0);
  const uint32_t faults = settings.faults;
  DrawInjections(faults, &random, plan);
  DrawCalm(faults, &random, plan);
  if ((faults & (kFullDisk | kFullTail)) != 0 && ChancePercent(&random, 60)) {
    plan->segment_bytes = uint64_t{16} << 10;
  }
  DrawClients(faults, &random, plan);
  DrawMemory(faults, &random, plan);
  DrawTail(faults, &random, plan);
  DrawPair(faults, &random, plan);
  DrawLaunches(settings, plan);
  DrawRollback(settings, plan);
  DrawTransfers(settings, plan);
  DrawMembers(settings, plan);
  DrawSecondCluster(settings, plan);
  DrawFaultProfile(settings, plan);
  DrawPrograms(settings, plan);
}

}  // namespace tidemark::simulation
