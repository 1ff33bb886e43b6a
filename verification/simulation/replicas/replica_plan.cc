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
  if (!plan.store) return plan.programs.operation_percent > 0 ? R"("k")" : "";
  constexpr const char* kPrefixes[] = {R"("s")", R"("s")", R"("s0/")", R"("s0/a")"};
  return kPrefixes[random->Between(0, std::ssize(kPrefixes) - 1)];
}

// Returns a node, or one of the first `replica_count` that has all keys with `prefix`.
int DrawUpstream(const Plan& plan, const std::string& prefix, int64_t replica_count,
                 Random* random) {
  if (replica_count > 0 && ChancePercent(random, 60)) {
    const int64_t replica_index = random->Between(0, replica_count - 1);
    const std::string& upstream_prefix = plan.replicas[static_cast<size_t>(replica_index)].prefix;
    if (upstream_prefix.empty() || protocol::HasKeyPrefix(prefix, upstream_prefix)) {
      return kMaxNodes + static_cast<int>(replica_index);
    }
  }
  return static_cast<int>(random->Between(0, plan.node_count - 1));
}

}  // namespace

void DrawReplicas(const Settings& settings, Plan* plan) {
  Random random = MakeRandomStream(settings.seed, 50, 0);
  const bool is_drawn = ChancePercent(&random, 25) && settings.workload == Workload::kDrawn;
  if (!is_drawn && settings.workload != Workload::kReplicas) return;
  plan->replica_percent = static_cast<int>(random.Between(30, 80));
  plan->feeds_as_json = ChancePercent(&random, 5);
  plan->replicas.resize(static_cast<size_t>(random.Between(1, kMaxReplicas)));
  for (ReplicaPlan& replica : plan->replicas) {
    replica.prefix = DrawReplicaPrefix(*plan, &random);
    replica.colocated_node = static_cast<int>(random.Between(0, plan->node_count - 1));
    if (ChancePercent(&random, 40)) replica.start_at_us = random.Between(0, 1'500'000);
    replica.change_history_bytes = plan->options.change_history_bytes;
    if ((settings.fault_mask & kTinyLimits) != 0 && ChancePercent(&random, 30)) {
      replica.change_history_bytes = static_cast<size_t>(random.Between(1, 4'000));
    }
  }
  // The last upstream leads to a node. Those before it may form cycles, or be the replica itself,
  // which costs some requests an error.
  const int64_t replica_count = std::ssize(plan->replicas);
  for (int64_t i = 0; i < replica_count; ++i) {
    ReplicaPlan& replica = plan->replicas[static_cast<size_t>(i)];
    for (int64_t remaining = random.Between(1, 3); remaining > 0; --remaining) {
      const bool may_form_cycle = remaining > 1 && settings.fault_mask != kNoFaults;
      const int upstream =
          DrawUpstream(*plan, replica.prefix, may_form_cycle ? replica_count : i, &random);
      if (std::ranges::count(replica.upstreams, upstream) == 0) {
        replica.upstreams.push_back(upstream);
      }
    }
    Random replica_random = MakeRandomStream(settings.seed, 52, static_cast<uint64_t>(i));
    if (settings.fault_mask != kNoFaults) {
      replica.other_upstreams =
          static_cast<ReplicaPlan::OtherUpstreams>(replica_random.Between(0, 2));
    }
  }
  if (settings.fault_mask == kNoFaults || ChancePercent(&random, 60)) return;
  ReplicaPlan& distant_replica =
      plan->replicas[static_cast<size_t>(random.Between(0, replica_count - 1))];
  distant_replica.extra_delay_us = random.Between(0, 150'000);
  if (ChancePercent(&random, 30)) return;
  distant_replica.bytes_per_second = random.Between(100'000, random.Between(100'000, 300'000));
  distant_replica.large_change_from_index = static_cast<uint64_t>(random.Between(1, 100));
}

}  // namespace tidemark::simulation
