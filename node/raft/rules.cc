#include "node/raft/rules.h"

namespace tidemark::raft {

Rules::Rules(const Options& options)
    : adapts_timeouts(options.behavior >= Behavior::kRelease03),
      pings_late_peers(options.behavior >= Behavior::kRelease03),
      times_bootstrap_votes(options.behavior >= Behavior::kRelease06 &&
                            options.silent_until_contacted),
      reserves_disk_space(options.behavior >= Behavior::kRelease04),
      full_disk_transfer_needs_majority(options.behavior >= Behavior::kRelease04),
      keeps_log_for_loading_peer(options.behavior >= Behavior::kRelease08),
      any_probe_detects_lost_chunk(options.behavior >= Behavior::kRelease08),
      learner_awaits_replacement(options.behavior >= Behavior::kRelease15) {}

}  // namespace tidemark::raft
