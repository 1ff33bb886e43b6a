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
  Duration delay_min, delay_max;
  int loss_permille = 0;         // up to 300
  int duplication_permille = 0;  // up to 500
  int late_permille = 0;
  Duration late_max;  // up to 5 s
};

struct DiskPlan {
  Duration sync_min, sync_max;
  int slow_permille = 0;
  Duration slow_max;
};

// The programs that use the client library.
struct ProgramPlan {
  int percent = 0;  // of the operations are theirs
  size_t count = 0;
  size_t sessions = 0;       // of each
  Duration attempt_timeout;  // until the next node is asked as well
  int late_permille = 0;     // of the replies hold their connection up
  int change_permille = 0;   // of the calls promote or demote a member
};

// The requests of Workload::kStore.
struct StorePlan {
  int percent = 0;           // of the clients' operations
  int expiring_percent = 0;  // of those that are writes
  int64_t keys = 1;          // how many are in use at a time
  // The cluster begins at level 1, and its nodes are updated from then on.
  std::optional<int64_t> upgrade_us;
};

// Clients that keep many scans open at one node, in a cluster without other faults.
struct GreedyPlan {
  int node = 0;
  bool prefer_follower = true;
};

struct ReplicaPlan {
  std::string prefix;
  std::vector<int> upstreams;  // as endpoints (replica_counters.h)
  int beside = 0;              // the node whose side of a partition it shares
  int64_t starts_us = 0;
  size_t change_history_bytes = 0;
  // Its connections have these also after the faults.
  int64_t delay_us = 0;          // in addition, each way
  int64_t bytes_per_second = 0;  // zero: there is no limit
  uint64_t large_from = 0;       // with a limit, the first change from this index on counts as 1 MB
  // What all its upstreams but the last do after the faults.
  enum class Others { kWork, kAreSilent, kSendNoPages } others = Others::kWork;
};

// What becomes slow, and stays so.
struct SlowPlan {
  int64_t from_us = 0;
  Duration round_trip;           // at most, in addition to the usual delays
  Duration sync;                 // likewise
  uint32_t disks = 0;            // a bit for each machine whose syncs take this long
  int64_t bytes_per_second = 0;  // of each direction of each link; zero: no limit
  Duration largest;              // how long the largest value takes on a link
  bool healthy = false;          // there are no other faults

  // The most that it takes to bring an entry to another disk and to learn of that.
  int64_t hop_us() const { return round_trip.us + sync.us + largest.us; }
  // By then the timeouts must have adapted.
  int64_t adapted_us() const { return from_us + Duration::Millis(10'000).us + 10 * hop_us(); }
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
  kOddState,
  kRestored,
  kForced,
  kRollback,
  kTransfer,
  kMembers,
  kSecondCluster,
  kRewind,
  kInterruption,
  kMove,
};

struct Plan {
  // The cluster is bootstrapped by the first `founders` machines. The others run only if operators
  // add them.
  int founders = 0;
  int nodes = 0;
  bool members_change = false;
  int sessions = 0;
  // The percentages of sessions that carry tokens, write under client ids, and ask for fates.
  int tokens_percent = 0;
  int once_percent = 0;
  int fates_percent = 0;
  server::Options options;
  kv::WriterLimits writers;  // the same at all nodes
  NetworkPlan network;
  DiskPlan disk;
  bool search = false;      // the search judges the history too
  bool codec = false;       // messages are also converted to JSON and back
  Duration batch;           // a node takes what arrives within it in one step; zero: none
  Duration client_timeout;  // how long a client waits before it gives up
  int64_t keys = 1;         // how many are in use at a time
  std::vector<InjectionKind> injections;  // the kinds that occur, with equal probabilities
  Duration injection_interval;            // on average
  Duration injection_span;                // the longest that a fault lasts
  // Of the log on disk: a run fills many. The cluster's longest line is as short as that demands.
  uint64_t segment_bytes = uint64_t{64} << 10;
  int doubling_permille = 0;  // of clients' requests
  int guessing_permille = 0;  // operations that ask for a fate under a guessed name
  int large_permille = 0;     // of the written values
  int64_t large_bytes = 0;    // at most
  int together_percent = 0;   // of the sessions: share another's memory, not its calls
  int lent_percent = 0;       // sessions that write under another one's writer
  // When each node is launched, as by Maelstrom (node --maelstrom); empty if all start at once.
  std::vector<int64_t> launch_us;
  ProgramPlan programs;
  bool rewinds = false;  // any disks go back
  std::optional<SlowPlan> slow;
  bool addresses = false;  // nodes find each other by the rules of node/net/peers/links
  int spares = 0;          // machines after the `nodes`, for second processes of a name
  std::optional<StorePlan> store;
  std::optional<GreedyPlan> greedy;
  std::vector<ReplicaPlan> replicas;
  int replica_percent = 0;     // the share of the clients' requests that go to a replica
  bool feeds_as_json = false;  // replicas' feed messages are also converted to JSON and back
  bool as_serve = false;       // nodes get the options of `serve` (serve_plan.h)
  // Simulates nodes with no spare memory. Such a node drops its keys before it loads a snapshot,
  // and may delay writes while it takes a snapshot.
  bool short_of_memory = false;
  // Leaders have a memory guard, which limits the read results that are kept for retries.
  bool limits_kept_reads = false;

  bool Has(InjectionKind kind) const {
    return std::find(injections.begin(), injections.end(), kind) != injections.end();
  }
};

// Draws the plan for the seed of `settings`.
Plan DrawPlan(const Settings& settings);

// Returns a separate source of random numbers for the `ordinal`-th thing of a kind, so that leaving
// one out does not change the others.
Random Chance(uint64_t seed, uint64_t kind, uint64_t ordinal);

}  // namespace tidemark::simulation

#endif  // TIDEMARK_VERIFICATION_SIMULATION_PLAN_H_
