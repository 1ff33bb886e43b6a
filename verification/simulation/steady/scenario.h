// What a seed means for a run under steady load: the processes, the link, the load and the fault.
#ifndef TIDEMARK_VERIFICATION_SIMULATION_STEADY_SCENARIO_H_
#define TIDEMARK_VERIFICATION_SIMULATION_STEADY_SCENARIO_H_

#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/time.h"
#include "verification/simulation/steady/workload_mix.h"

namespace tidemark::simulation::steady {

// What the readers ask for.
enum class ReadKind {
  kToken,         // the latest write, whose token has taken as long to get there as the entry
  kLinearizable,  // all acknowledged writes
  kBounded,       // all writes that are a second old, as HTTP does by default
};

enum class Layout {
  kFollower,      // the third of three voters is far away
  kReplica,       // a far replica has one upstream
  kTwoUpstreams,  // it has two, behind the same link
  kHub,           // sidecars follow a far hub, and fall back across the link
};

struct ScenarioShape {
  std::string_view name;
  Layout layout;
  ReadKind read_kind;
};

// Seeds take these in turn.
inline constexpr std::array kShapes = {
    ScenarioShape{"follower, token reads", Layout::kFollower, ReadKind::kToken},
    ScenarioShape{"follower, linearizable reads", Layout::kFollower, ReadKind::kLinearizable},
    ScenarioShape{"follower, bounded reads", Layout::kFollower, ReadKind::kBounded},
    ScenarioShape{"replica, token reads", Layout::kReplica, ReadKind::kToken},
    ScenarioShape{"replica, linearizable reads", Layout::kReplica, ReadKind::kLinearizable},
    ScenarioShape{"replica, bounded reads", Layout::kReplica, ReadKind::kBounded},
    ScenarioShape{"two upstreams", Layout::kTwoUpstreams, ReadKind::kBounded},
    ScenarioShape{"hub and sidecars", Layout::kHub, ReadKind::kBounded},
};
inline size_t ShapeIndexOf(uint64_t seed) { return seed % kShapes.size(); }
// Whether the seed runs a mix of applications (workload_mix.h). A third of the seeds do, but none
// with the layout kTwoUpstreams.
inline bool IsMixed(uint64_t seed) {
  return seed / kShapes.size() % 3 == 0 &&
         kShapes[ShapeIndexOf(seed)].layout != Layout::kTwoUpstreams;
}

enum class Disturbance {
  kConnectionStalls,  // the one that carries the log or the feed
  kLinkStalls,
  kLinkIsSlow,
  kReplicaRestarts,  // the first one, which is the hub if there is one
};

struct ProcessPlan {
  std::string name;
  bool is_far = false;
  bool has_readers = false;
  std::vector<int> upstreams;  // indexes in Scenario::processes, all before this one

  bool is_voter() const { return upstreams.empty(); }
};

struct Scenario {
  ScenarioShape shape;
  std::vector<ProcessPlan> processes;  // the voters first; all writes go to the first
  Duration round_trip;
  int64_t bytes_per_second = 0;  // of each direction of the link

  int64_t key_count = 0;  // that are written
  int64_t writes_per_second = 0;
  int64_t written_value_bytes = 0;
  int64_t reads_per_second = 0;  // at each process that has readers
  int64_t read_value_bytes = 0;
  int64_t watcher_count = 0;  // of all keys, at the first process that has readers
  // If not zero, it replaces the default. A short fault then outlasts the kept changes, as it would
  // on a much faster link, which would take too long to simulate.
  size_t change_history_bytes = 0;

  Disturbance disturbance = Disturbance::kLinkStalls;
  Duration disturbance_duration;
  int64_t slow_bytes_per_second = 0;  // of kLinkIsSlow

  bool prefers_leader = false;  // whether the first voter is the preferred leader
  // If set, the run uses this mixed workload instead of the reads and the disturbance that the
  // fields above describe.
  std::optional<WorkloadMix> mix;

  // REQUIRES: there is a process with this name.
  const ProcessPlan& FindProcess(std::string_view name) const;
  int voter_count() const;
  // Returns the index of the first process in the far region: the follower, replica or hub that
  // receives the writes across the link.
  int first_far_process() const;
};

Scenario DrawScenario(uint64_t seed);
// One sentence for people.
std::string Describe(const Scenario& scenario);

}  // namespace tidemark::simulation::steady

#endif  // TIDEMARK_VERIFICATION_SIMULATION_STEADY_SCENARIO_H_
