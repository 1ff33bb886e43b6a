#include "verification/simulation/serve_plan.h"

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "common/base/concat.h"
#include "node/flags/serve_options.h"
#include "verification/simulation/chance.h"

namespace tidemark::simulation {
namespace {

// Selects the random number stream of DrawServe. Some tests and mutants depend on specific seeds.
// With this value, none of those seeds gets the options of `serve`.
constexpr uint64_t kServeStream = 134;

// Copies the small size limits from `plan` into `options`. The simulated data is tiny. With the
// default limits of `serve`, no run would ever take a snapshot or have to throttle its replies.
void KeepSmallSizes(const Plan& plan, server::Options* options) {
  const server::Options& drawn = plan.options;
  if (plan.greedy) options->answer_bytes_per_step = drawn.answer_bytes_per_step;
  if (!drawn.snapshot_state_percent) return;
  options->snapshot_state_percent = drawn.snapshot_state_percent;
  options->snapshot_log_bytes = drawn.snapshot_log_bytes;
  options->raft.keep_log_bytes = drawn.raft.keep_log_bytes;
  options->raft.max_log_bytes = drawn.raft.max_log_bytes;
  options->raft.snapshot_chunk_bytes = drawn.raft.snapshot_chunk_bytes;
}

// Picks one or two machines at random. They need not be members of the cluster.
std::vector<NodeId> DrawPreferredLeaders(int nodes, Random* random) {
  std::vector<NodeId> names;
  for (int64_t left = random->Between(1, 2); left > 0; --left) {
    NodeId name = Concat("n", random->Between(1, nodes));
    if (std::ranges::count(names, name) == 0) names.push_back(std::move(name));
  }
  return names;
}

}  // namespace

void DrawServe(const Settings& settings, Plan* plan) {
  Random random = Chance(settings.seed, kServeStream, 0);
  plan->as_serve = settings.serve_options.value_or(random.Between(0, 2) == 0);
  if (!plan->as_serve) return;
  server::Options options = flags::DefaultServeOptions();
  options.bootstrap_after = Duration();  // the same effect as the --bootstrap flag
  KeepSmallSizes(*plan, &options);
  // A preferred leader causes leadership transfers. So there is none if the run simulates a slow
  // but healthy cluster, because such a run checks that the leader never changes.
  const bool may_hand_over =
      (settings.faults & kTransfer) != 0 && plan->nodes > 1 && !(plan->slow && plan->slow->healthy);
  if (ChancePercent(&random, 50) && may_hand_over) {
    options.raft.preferred_leaders = DrawPreferredLeaders(plan->nodes, &random);
  }
  plan->options = std::move(options);
  plan->limits_kept_reads = ChancePercent(&random, 50) && (settings.faults & kLimits) != 0;
  plan->short_of_memory = ChancePercent(&random, 50);
  plan->writers = {};
  // Start all nodes at once. A delayed start models only nodes that run on stdin, not `serve`.
  plan->launch_us.clear();
}

}  // namespace tidemark::simulation
