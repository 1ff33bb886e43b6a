#include "verification/simulation/plan.h"

#include <iterator>

#include "node/storage/largest_entry.h"
#include "verification/simulation/chance.h"
#include "verification/simulation/faults/compound_faults.h"
#include "verification/simulation/faults/profiles.h"
#include "verification/simulation/replicas/replicas.h"
#include "verification/simulation/serve_plan.h"

namespace tidemark::simulation {
namespace {

// Only every hundredth seed, because the codec has its own tests and takes ten times as long as
// passing a struct.
constexpr uint64_t kCodecEvery = 100;

// The search does not use the log, and takes longer than the rest of a run.
constexpr uint64_t kSearchEvery = 16;

Duration DrawMillis(Random* random, int64_t low, int64_t high) {
  return Duration::Millis(random->Between(low, high));
}

// Multiplies two draws, so that most results are small.
int DrawRate(Random* random, int max_permille) {
  return static_cast<int>(random->Between(0, max_permille) * random->Between(0, 1000) / 1000);
}

int DrawNodes(Random* random) {
  constexpr int kSizes[] = {1, 2, 3, 3, 3, 3, 4, 5, 5, 5, 6, 7};
  return kSizes[random->Between(0, std::ssize(kSizes) - 1)];
}

NetworkPlan DrawNetwork(uint32_t faults, Random* random) {
  NetworkPlan plan;
  plan.delay_min = Duration{random->Between(50, 2'000)};
  plan.delay_max.us = plan.delay_min.us + random->Between(0, 3'000);
  if ((faults & kLoss) != 0 && ChancePercent(random, 50))
    plan.loss_permille = DrawRate(random, 300);
  if ((faults & kDuplication) != 0 && ChancePercent(random, 50)) {
    plan.duplication_permille = DrawRate(random, 500);
  }
  if ((faults & kLateness) != 0 && ChancePercent(random, 50)) {
    plan.late_permille = DrawRate(random, 300);
    plan.late_max = DrawMillis(random, 1, ChancePercent(random, 30) ? 5'000 : 300);
  }
  return plan;
}

DiskPlan DrawDisk(uint32_t faults, Random* random) {
  DiskPlan plan;
  plan.sync_min = Duration{random->Between(20, 500)};
  plan.sync_max.us = plan.sync_min.us + random->Between(0, 1'000);
  if ((faults & kDisk) != 0 && ChancePercent(random, 40)) {
    plan.slow_permille = DrawRate(random, 200);
    plan.slow_max = DrawMillis(random, 1, 500);
  }
  return plan;
}

// A limit of one or two finds bugs that ten thousand seeds with generous limits do not.
void DrawLimits(Random* random, server::Options* options) {
  if (ChancePercent(random, 50)) return;
  if (ChancePercent(random, 50))
    options->raft.max_entries_per_message = static_cast<size_t>(random->Between(1, 3));
  if (ChancePercent(random, 50))
    options->raft.max_inflight_messages = static_cast<size_t>(random->Between(1, 3));
  if (ChancePercent(random, 30)) options->raft.max_bytes_per_message = 20;
  if (ChancePercent(random, 10))
    options->max_open_requests = static_cast<size_t>(random->Between(1, 20));
}

// Uses random numbers of its own, so that earlier draws stay as they were before these were added.
void DrawClientBehavior(const Settings& settings, Plan* plan) {
  constexpr int kShares[] = {0, 30, 70, 100};
  Random random = Chance(settings.seed, 10, 0);
  for (int* percent : {&plan->tokens_percent, &plan->once_percent, &plan->fates_percent}) {
    *percent = kShares[random.Between(0, std::ssize(kShares) - 1)];
  }
  if (settings.sessions != 0) plan->sessions = settings.sessions;
  plan->options.proved_reads = !ChancePercent(&random, 10);
  plan->options.request_catch_up = !ChancePercent(&random, 15);
  if ((settings.faults & kLimits) != 0 && ChancePercent(&random, 10)) {
    plan->options.max_waiting_reads = static_cast<size_t>(random.Between(1, 5));
  }
  if ((settings.faults & kLimits) != 0 && ChancePercent(&random, 30)) {
    plan->options.answer_bytes_per_step = static_cast<size_t>(random.Between(1, 1'000));
  }
  if ((settings.faults & kLimits) != 0 && ChancePercent(&random, 10)) {
    plan->options.max_open_bytes = static_cast<size_t>(random.Between(1'000, 20'000));
  }
  if ((settings.faults & kLimits) != 0 && ChancePercent(&random, 15)) {
    plan->options.raft.limits.value = static_cast<uint64_t>(random.Between(16, 400));
    plan->options.raft.limits.answer = static_cast<uint64_t>(random.Between(64, 1'000));
  }
  if ((settings.faults & kLimits) != 0 && ChancePercent(&random, 30)) {
    plan->options.applied_bytes_per_step = static_cast<uint64_t>(random.Between(1, 2'000));
  }
}

// Snapshots are so frequent that a run has many, and chunks so small that a snapshot has many.
void DrawSnapshots(const Settings& settings, server::Options* options) {
  Random random = Chance(settings.seed, 11, 0);
  if (ChancePercent(&random, 25)) return;
  options->snapshot_log_bytes = static_cast<uint64_t>(random.Between(1'000, 50'000));
  options->raft.keep_log_bytes = static_cast<uint64_t>(random.Between(0, 10'000));
  options->raft.max_log_bytes =
      options->raft.keep_log_bytes + static_cast<uint64_t>(random.Between(1, 50'000));
  options->raft.snapshot_chunk_bytes = static_cast<uint64_t>(random.Between(100, 10'000));
  options->raft.snapshot_window = static_cast<size_t>(random.Between(1, 4));
  if (!ChancePercent(&random, 80)) return;
  // Most seeds run the default mode, as without --snapshot-log-bytes. The states are tiny, so it
  // takes a large percentage for the log to leave memory.
  options->snapshot_state_percent = static_cast<uint64_t>(random.Between(1'000, 20'000));
  options->snapshot_log_bytes = static_cast<uint64_t>(random.Between(300, 3'000));
  options->raft.keep_log_bytes = options->snapshot_log_bytes / 4;
  options->raft.max_log_bytes = options->snapshot_log_bytes * 2;
  options->raft.log_on_disk = ChancePercent(&random, 95);
}

void DrawTimes(Random* random, server::Options* options) {
  raft::Options& raft = options->raft;
  if (ChancePercent(random, 30)) {
    raft.heartbeat = DrawMillis(random, 20, 150);
    raft.election_timeout_min = raft.heartbeat * random->Between(3, 6);
    raft.election_timeout_max = raft.election_timeout_min * 2;
  }
  options->request_timeout = DrawMillis(random, 1'000, 10'000);
  if (ChancePercent(random, 50)) options->follower_wait = DrawMillis(random, 0, 500);
}

std::vector<InjectionKind> DrawInjections(uint32_t faults, int nodes, Random* random) {
  std::vector<InjectionKind> injections;
  const auto offer = [&](Fault fault, InjectionKind kind) {
    if ((faults & fault) != 0 && ChancePercent(random, 50)) injections.push_back(kind);
  };
  if (nodes > 1) {
    offer(kPartition, InjectionKind::kPartition);
    offer(kPartition, InjectionKind::kPartition);
    offer(kClogging, InjectionKind::kClog);
  }
  offer(kCrash, InjectionKind::kCrash);
  offer(kCrash, InjectionKind::kCrash);
  if (nodes > 2) offer(kWipe, InjectionKind::kWipe);
  offer(kPause, InjectionKind::kPause);
  offer(kClock, InjectionKind::kClockRate);
  offer(kClock, InjectionKind::kClockJump);
  offer(kDisk, InjectionKind::kSlowDisk);
  return injections;
}

// Uses random numbers of its own. Where disks go back, all clients are programs.
void DrawStore(const Settings& settings, Plan* plan) {
  Random random = Chance(settings.seed, 30, 0);
  const bool drawn = ChancePercent(&random, 50) && settings.workload == Workload::kDrawn;
  const bool asked =
      settings.workload == Workload::kStore || settings.workload == Workload::kReplicas;
  if (plan->rewinds || (!drawn && !asked)) return;
  StorePlan& store = plan->store.emplace();
  store.percent = static_cast<int>(random.Between(20, 80));
  store.expiring_percent = static_cast<int>(random.Between(5, 90));
  store.keys = random.Between(2, 8);
  if ((settings.faults & kLimits) != 0 && ChancePercent(&random, 40)) {
    plan->options.change_history_bytes = static_cast<size_t>(random.Between(1, 4'000));
  }
  if ((settings.faults & kLimits) != 0 && ChancePercent(&random, 10)) {
    plan->options.max_waiting_changes = static_cast<size_t>(random.Between(1, 3));
  }
  if ((settings.faults & kLimits) != 0 && !plan->slow && ChancePercent(&random, 10)) {
    plan->options.raft.limits.answer = static_cast<uint64_t>(random.Between(64, 600));
  }
  // A watcher that wakes up is decided anew, and then has no time to wait.
  if (ChancePercent(&random, 10)) plan->options.follower_wait = Duration();
  const bool may_restart = (settings.faults & kCrash) != 0 && !plan->slow && !plan->addresses;
  if (may_restart && ChancePercent(&random, 15))
    store.upgrade_us = random.Between(500'000, 4'000'000);
}

}  // namespace

Random Chance(uint64_t seed, uint64_t kind, uint64_t ordinal) {
  Random first(seed * 0x9e3779b97f4a7c15u + kind);
  return Random(first.Next() ^ (ordinal * 0xd1342543de82ef95u));
}

Plan DrawPlan(const Settings& settings) {
  Random random = Chance(settings.seed, 1, 0);
  Plan plan;
  plan.nodes = settings.nodes != 0 ? settings.nodes : DrawNodes(&random);
  plan.sessions = static_cast<int>(random.Between(3, 120));
  DrawTimes(&random, &plan.options);
  if ((settings.faults & kLimits) != 0) DrawLimits(&random, &plan.options);
  plan.network = DrawNetwork(settings.faults, &random);
  plan.disk = DrawDisk(settings.faults, &random);
  plan.codec = settings.seed % kCodecEvery == kCodecEvery / 2;
  if (ChancePercent(&random, 25)) plan.batch = Duration{random.Between(100, 5'000)};
  plan.client_timeout = DrawMillis(&random, 300, 8'000);
  plan.keys = random.Between(1, 8);
  plan.search = settings.seed % kSearchEvery == 0;
  if (plan.search) {
    // If many clients use one key at the same time, there are too many orders to search.
    plan.sessions = static_cast<int>(random.Between(3, 10));
    plan.keys = random.Between(3, 8);
  }
  plan.injections = DrawInjections(settings.faults, plan.nodes, &random);
  // A storm: one fault after another, each as long as an election takes, so that the leader changes
  // many times.
  const bool storm = ChancePercent(&random, 30) || settings.storm;
  plan.injection_interval = storm ? DrawMillis(&random, 50, 500) : DrawMillis(&random, 200, 6'000);
  plan.injection_span = storm ? DrawMillis(&random, 100, 1'500) : Duration::Millis(30'000);
  plan.founders = plan.nodes;
  DrawClientBehavior(settings, &plan);
  DrawSnapshots(settings, &plan.options);
  DrawMix(settings, &plan);
  DrawStore(settings, &plan);
  DrawGreedyReaders(settings, &plan);
  DrawReplicas(settings, &plan);
  // `serve` always has them, and a node on stdin only with a flag.
  plan.options.raft.fast_reads = ChancePercent(&random, 80);
  // `serve` has it unless --follower-wait-ms is given.
  Random of_waits = Chance(settings.seed, 60, 0);
  plan.options.wait_from_reply = plan.options.request_catch_up && ChancePercent(&of_waits, 50);
  plan.options.raft.any_probe_counts = ChancePercent(&of_waits, 50);
  DrawServe(settings, &plan);
  plan.options.raft.limits.line = storage::MaxLineBytesFor({plan.segment_bytes});
  return plan;
}

}  // namespace tidemark::simulation
