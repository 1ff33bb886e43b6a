#include "node/server/rules.h"

namespace tidemark::server {
namespace {

using enum raft::Behavior;

bool Since(raft::Behavior release, const Options& options) {
  return options.raft.behavior >= release;
}

// Recordings do not store the mode, so infer it: only `serve` limits the bytes that a step applies.
bool IsServeMode(const Options& options) { return options.applied_bytes_per_step > 0; }

}  // namespace

Rules::Rules(const Options& options)
    : shares_link(Since(kRelease08, options) && IsServeMode(options)),
      limits_reads_in_flight(Since(kRelease05, options) && IsServeMode(options)),
      backs_off_forwarded_reads(Since(kRelease06, options) && IsServeMode(options)),
      in_flight_until_answered(Since(kRelease07, options)),
      defers_stale_error(Since(kRelease08, options)),
      probes_for_outage(Since(kRelease15, options)),
      awaits_requested_roles(Since(kRelease15, options)),
      polls_see_later_writes(Since(kRelease06, options)),
      polls_use_local_history(Since(kRelease06, options)),
      polls_report_progress(Since(kRelease06, options)),
      interleaves_replies(IsServeMode(options)),
      reserves_share_beside_writes(Since(kRelease10, options) && IsServeMode(options)),
      admits_memory_limits(Since(kRelease09, options) && IsServeMode(options)),
      counts_expected_results(Since(kRelease09, options) && IsServeMode(options)),
      sizes_values_exactly(Since(kRelease09, options) && IsServeMode(options)),
      snapshots_by_replay_cost(Since(kRelease05, options)),
      reserves_space_for_snapshot(Since(kRelease06, options)),
      install_clears_snapshot_failure(Since(kRelease06, options)),
      bounds_log_for_absent_peer(Since(kRelease09, options) && options.raft.log_on_disk),
      ticks_around_term(Since(kRelease04, options)),
      checks_state_on_connect(Since(kRelease05, options)),
      timeout_names_cause(Since(kRelease09, options)),
      appends_in_order(Since(kRelease15, options) && options.reads_in_order) {}

}  // namespace tidemark::server
