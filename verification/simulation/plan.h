// What a seed draws once, before the run starts: the cluster, its limits, and the rates of its
// faults.
#ifndef TIDEMARK_VERIFICATION_SIMULATION_PLAN_H_
#define TIDEMARK_VERIFICATION_SIMULATION_PLAN_H_

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "common/base/random.h"
#include "common/base/time.h"
#include "node/kv/writers/writer_registry.h"
#include "node/server/options.h"
#include "verification/simulation/settings.h"

namespace tidemark::simulation {

struct NetworkPlan {
  Duration min_delay, max_delay;
  int loss_permille = 0;         // up to 300
  int duplication_permille = 0;  // up to 500
  int late_permille = 0;
  Duration max_late_delay;  // up to 5 s
};

struct DiskPlan {
  Duration min_sync_time, max_sync_time;
  int slow_permille = 0;
  Duration max_slow_delay;
};

// The programs that use the client library.
struct ProgramPlan {
  int operation_percent = 0;  // of the operations are theirs
  size_t program_count = 0;
  size_t sessions_per_program = 0;
  Duration attempt_timeout;        // until the next node is asked as well
  int late_reply_permille = 0;     // of the replies hold their connection up
  int member_change_permille = 0;  // of the calls promote or demote a member
};

// The requests of Workload::kStore.
struct StorePlan {
  int operation_percent = 0;     // of the clients' operations
  int expiring_percent = 0;      // of those that are writes
  int64_t active_key_count = 1;  // how many are in use at a time
  // The cluster begins at level 1, and its nodes are updated from then on.
  std::optional<int64_t> upgrade_at_us;
};

// Clients that keep many scans pending at one node, in a cluster without other faults.
struct GreedyReaderPlan {
  int node = 0;
  bool prefer_follower = true;
};

// Outages of the whole cluster, which has no other faults.
struct ClusterOutagePlan {
  std::optional<int> machine_with_wrong_clock;  // its time of day changes when it crashes
};

struct ReplicaPlan {
  std::string prefix;
  std::vector<int> upstreams;  // as endpoints (replica_counters.h)
  int colocated_node = 0;      // the node whose side of a partition it shares
  int64_t start_at_us = 0;
  size_t change_history_bytes = 0;
  // Its connections have these also after the faults.
  int64_t extra_delay_us = 0;    // each way
  int64_t bytes_per_second = 0;  // zero: there is no limit
  // With a limit, the first change from this index on counts as 1 MB.
  uint64_t large_change_from_index = 0;
  // What all its upstreams but the last do after the faults.
  enum class OtherUpstreams {
    kHealthy,
    kSilent,
    kNoFeedPages
  } other_upstreams = OtherUpstreams::kHealthy;
};

// What becomes slow, and stays so.
struct SlownessPlan {
  int64_t starts_at_us = 0;
  Duration extra_round_trip;     // at most, in addition to the usual delays
  Duration extra_sync_time;      // likewise
  uint32_t slow_disk_mask = 0;   // a bit for each machine whose syncs take this long
  int64_t bytes_per_second = 0;  // of each direction of each link; zero: no limit
  Duration largest_value_time;   // how long the largest value takes on a link
  bool has_no_other_faults = false;

  // The most that it takes to bring an entry to another disk and to learn of that.
  int64_t max_hop_us() const {
    return extra_round_trip.us + extra_sync_time.us + largest_value_time.us;
  }
  // By then the timeouts must have adapted.
  int64_t adapted_by_us() const {
    return starts_at_us + Duration::Millis(10'000).us + 10 * max_hop_us();
  }
};

// The kinds of faults that begin at some moment and last for some time.
enum class InjectionKind : uint8_t {
  kPartition,
  kClog,
  kCrash,
  kWipe,
  kPause,
  kClockRate,
  kClockJump,
  kSlowDisk,
  kDirected,
  kFullDisk,
  kHungDisk,
  kSlowSyncs,
  kCatchUp,
  kFullTail,
  kDivergedState,
  kRestoreAllDisks,
  kForceNewCluster,
  kRollback,
  kTransfer,
  kMemberChange,
  kSecondCluster,
  kRewind,
  kInterruption,
  kMove,
  kClusterOutage,
};

struct Plan {
  // The cluster is bootstrapped by the first `founder_count` machines. The others run only if
  // operators add them.
  int founder_count = 0;
  int node_count = 0;
  bool has_member_changes = false;
  int session_count = 0;
  // The percentages of sessions that carry tokens, write under client ids, and ask for fates.
  int tokens_percent = 0;
  int write_id_percent = 0;
  int fates_percent = 0;
  server::Options options;
  kv::WriterLimits writer_limits;  // the same at all nodes
  NetworkPlan network;
  DiskPlan disk;
  bool runs_order_search = false;  // the search checks the history too
  bool uses_json_codec = false;    // messages are also converted to JSON and back
  Duration batch_window;           // a node takes what arrives within it in one step; zero: none
  Duration client_timeout;         // how long a client waits before it gives up
  int64_t active_key_count = 1;    // how many are in use at a time
  std::vector<InjectionKind> injection_kinds;  // the kinds that occur, with equal probabilities
  Duration injection_interval;                 // on average
  Duration max_injection_duration;
  // Of the log on disk: a run fills many. The cluster's longest line is as short as that demands.
  uint64_t segment_bytes = uint64_t{64} << 10;
  int duplicate_request_permille = 0;  // of clients' requests
  int guessed_fate_permille = 0;       // operations that ask for a fate under a guessed name
  int large_value_permille = 0;        // of the written values
  int64_t max_large_value_bytes = 0;
  int shared_session_percent = 0;  // of the sessions: share another's token, not its calls
  int shared_writer_percent = 0;   // sessions that write under another one's writer
  // When each node is launched, as by Maelstrom (node --maelstrom); empty if all start at once.
  std::vector<int64_t> launch_times_us;
  ProgramPlan programs;
  bool has_rewinds = false;  // any disks go back
  std::optional<SlownessPlan> slowness;
  bool has_addresses = false;  // nodes find each other by the rules of node/net/peers/links
  int spare_count = 0;         // machines after the `node_count`, for second processes of a name
  std::optional<StorePlan> store;
  std::optional<GreedyReaderPlan> greedy_reader;
  std::optional<ClusterOutagePlan> cluster_outages;
  std::vector<ReplicaPlan> replicas;
  int replica_percent = 0;          // the share of the clients' requests that go to a replica
  bool feeds_as_json = false;       // replicas' feed messages are also converted to JSON and back
  bool uses_serve_options = false;  // nodes get the options of `serve` (serve_plan.h)
  // Simulates nodes with no spare memory. Such a node drops its keys before it loads a snapshot,
  // and may delay writes while it takes a snapshot.
  bool is_short_of_memory = false;
  // Leaders have a memory guard, which limits the read results that are kept for retries.
  bool limits_kept_reads = false;

  bool HasInjection(InjectionKind kind) const {
    return std::ranges::contains(injection_kinds, kind);
  }
};

// Draws the plan for the seed of `settings`.
Plan DrawPlan(const Settings& settings);

// Returns a separate source of random numbers for the `ordinal`-th thing of a kind, so that leaving
// one out does not change the others.
Random MakeRandomStream(uint64_t seed, uint64_t stream, uint64_t ordinal);

}  // namespace tidemark::simulation

#endif  // TIDEMARK_VERIFICATION_SIMULATION_PLAN_H_
