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

// Selects the random number stream of DrawServeOptions. Some tests and mutants depend on specific
// seeds. With this value, none of those seeds gets the options of `serve`.
constexpr uint64_t kServeStream = 134;

// Copies the small size limits from `plan` into `options`. The simulated data is tiny. With the
// default limits of `serve`, no run would ever take a snapshot or have to throttle its replies.
void CopySmallSizeLimits(const Plan& plan, server::Options* options) {
  const server::Options& drawn_options = plan.options;
  if (plan.greedy_reader) options->reply_bytes_per_step = drawn_options.reply_bytes_per_step;
  if (!drawn_options.snapshot_state_percent) return;
  options->snapshot_state_percent = drawn_options.snapshot_state_percent;
  options->snapshot_log_bytes = drawn_options.snapshot_log_bytes;
  options->raft.keep_log_bytes = drawn_options.raft.keep_log_bytes;
  options->raft.max_log_bytes = drawn_options.raft.max_log_bytes;
  options->raft.snapshot_chunk_bytes = drawn_options.raft.snapshot_chunk_bytes;
}

// Picks one or two machines at random. They need not be members of the cluster.
std::vector<NodeId> DrawPreferredLeaders(int node_count, Random* random) {
  std::vector<NodeId> names;
  for (int64_t remaining = random->Between(1, 2); remaining > 0; --remaining) {
    NodeId name = Concat("n", random->Between(1, node_count));
    if (std::ranges::count(names, name) == 0) names.push_back(std::move(name));
  }
  return names;
}

}  // namespace

void DrawServeOptions(const Settings& settings, Plan* plan) {
  Random random = MakeRandomStream(settings.seed, kServeStream, 0);
  plan->uses_serve_options = settings.serve_options.value_or(random.Between(0, 2) == 0);
  if (!plan->uses_serve_options) return;
  server::Options options = flags::DefaultServeOptions();
  options.bootstrap_after = Duration();  // the same effect as the --bootstrap flag
  CopySmallSizeLimits(*plan, &options);
  // A preferred leader causes leadership transfers. So there is none if the run simulates a slow
  // but healthy cluster, because such a run checks that the leader never changes.
  const bool may_hand_over = (settings.fault_mask & kTransfer) != 0 && plan->node_count > 1 &&
                             !(plan->slowness && plan->slowness->has_no_other_faults);
  if (ChancePercent(&random, 50) && may_hand_over) {
    options.raft.preferred_leaders = DrawPreferredLeaders(plan->node_count, &random);
  }
  plan->options = std::move(options);
  plan->limits_kept_reads = ChancePercent(&random, 50) && (settings.fault_mask & kTinyLimits) != 0;
  plan->is_short_of_memory = ChancePercent(&random, 50);
  plan->writer_limits = {};
  // Start all nodes at once. A delayed start models only nodes that run on stdin, not `serve`.
  plan->launch_times_us.clear();
}

}  // namespace tidemark::simulation
