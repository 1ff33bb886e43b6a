// Draws the read replicas of a run: their prefixes, and who feeds whom.
#include <algorithm>
#include <iterator>

#include "protocol/key_order.h"
#include "verification/simulation/chance.h"
#include "verification/simulation/replicas/replicas.h"

namespace tidemark::simulation {
namespace {

// These are beginnings of the keys of the store, and of those of programs.
std::string DrawReplicaPrefix(const Plan& plan, Random* random) {
  if (ChancePercent(random, 60)) return "";
  if (!plan.store) return plan.programs.percent > 0 ? R"("k")" : "";
  constexpr const char* kPrefixes[] = {R"("s")", R"("s")", R"("s0/")", R"("s0/a")"};
  return kPrefixes[random->Between(0, std::ssize(kPrefixes) - 1)];
}

// Returns a node, or one of the first `replicas` that has all keys with `prefix`.
int DrawUpstream(const Plan& plan, const std::string& prefix, int64_t replicas, Random* random) {
  if (replicas > 0 && ChancePercent(random, 60)) {
    const int64_t drawn = random->Between(0, replicas - 1);
    const std::string& has = plan.replicas[static_cast<size_t>(drawn)].prefix;
    if (has.empty() || protocol::HasKeyPrefix(prefix, has))
      return kMaxNodes + static_cast<int>(drawn);
  }
  return static_cast<int>(random->Between(0, plan.nodes - 1));
}

}  // namespace

void DrawReplicas(const Settings& settings, Plan* plan) {
  Random random = Chance(settings.seed, 50, 0);
  const bool drawn = ChancePercent(&random, 25) && settings.workload == Workload::kDrawn;
  if (!drawn && settings.workload != Workload::kReplicas) return;
  plan->replica_percent = static_cast<int>(random.Between(30, 80));
  plan->feeds_as_json = ChancePercent(&random, 5);
  plan->replicas.resize(static_cast<size_t>(random.Between(1, kMaxReplicas)));
  for (ReplicaPlan& replica : plan->replicas) {
    replica.prefix = DrawReplicaPrefix(*plan, &random);
    replica.beside = static_cast<int>(random.Between(0, plan->nodes - 1));
    if (ChancePercent(&random, 40)) replica.starts_us = random.Between(0, 1'500'000);
    replica.change_history_bytes = plan->options.change_history_bytes;
    if ((settings.faults & kLimits) != 0 && ChancePercent(&random, 30)) {
      replica.change_history_bytes = static_cast<size_t>(random.Between(1, 4'000));
    }
  }
  // The last upstream leads to a node. Those before it may form cycles, or be the replica itself,
  // which costs some requests an error.
  const int64_t count = std::ssize(plan->replicas);
  for (int64_t i = 0; i < count; ++i) {
    ReplicaPlan& replica = plan->replicas[static_cast<size_t>(i)];
    for (int64_t left = random.Between(1, 3); left > 0; --left) {
      const bool any = left > 1 && settings.faults != kNoFaults;
      const int upstream = DrawUpstream(*plan, replica.prefix, any ? count : i, &random);
      if (std::ranges::count(replica.upstreams, upstream) == 0)
        replica.upstreams.push_back(upstream);
    }
    Random own = Chance(settings.seed, 52, static_cast<uint64_t>(i));
    if (settings.faults != kNoFaults)
      replica.others = static_cast<ReplicaPlan::Others>(own.Between(0, 2));
  }
  if (settings.faults == kNoFaults || ChancePercent(&random, 60)) return;
  ReplicaPlan& distant = plan->replicas[static_cast<size_t>(random.Between(0, count - 1))];
  distant.delay_us = random.Between(0, 150'000);
  if (ChancePercent(&random, 30)) return;
  distant.bytes_per_second = random.Between(100'000, random.Between(100'000, 300'000));
  distant.large_from = static_cast<uint64_t>(random.Between(1, 100));
}

}  // namespace tidemark::simulation
