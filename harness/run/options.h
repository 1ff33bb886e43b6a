// The command-line options of `harness run`.
#ifndef TIDEMARK_HARNESS_RUN_OPTIONS_H_
#define TIDEMARK_HARNESS_RUN_OPTIONS_H_

#include <algorithm>
#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "cluster/fault.h"
#include "common/base/time.h"
#include "harness/workload/workload.h"

namespace tidemark::run {

// The exit statuses of `harness run`. After a signal, the shell sees 128 plus the signal number
// instead.
enum class ExitStatus : uint8_t { kPassed = 0, kFailed = 1, kUsageError = 2, kNoVerdict = 3 };

using cluster::FaultKind;
using workload::Workload;

// The names of the fault kinds in --nemesis.
inline constexpr std::pair<std::string_view, FaultKind> kFaultNames[] = {
    {"partition", FaultKind::kPartition},
    {"lag", FaultKind::kLag},
    {"pause", FaultKind::kPause},
    {"kill", FaultKind::kKill},
    {"restart", FaultKind::kRestart}};

inline constexpr std::string_view kDefaultResultsDir = "harness-run";

struct RunOptions {
  std::vector<std::string> node_command;
  std::vector<Workload> workloads;  // empty: ryw, and also lin-kv if the node supports it
  // The fault kinds to inject. kKill permanently stops a minority, which even a node without
  // persistence must tolerate.
  std::set<FaultKind> faults = {FaultKind::kPartition, FaultKind::kLag, FaultKind::kPause,
                                FaultKind::kKill};
  int node_count = 3;
  double requests_per_second = 200;              // of the random requests
  Duration time_limit = Duration::Millis(3000);  // how long each workload sends random requests
  Duration fault_interval = Duration::Millis(300);
  // How long a scenario withholds log entries from a follower. Must exceed the time that a node
  // lets a read wait for a missing log index.
  Duration hold_duration = Duration::Millis(6000);
  Duration init_timeout = Duration::Millis(10'000);
  Duration latency;
  bool has_exponential_latency = false;
  bool like_maelstrom = false;
  uint64_t seed = 1;
  std::string results_dir;
  std::vector<std::string> scenario_files;  // the user's own scenarios
  // If not empty, play only these scenarios, regardless of `faults`, and inject no random faults.
  std::vector<std::string> only_scenarios;
  // Whether all scenarios that are played must be carried out, or none. Unset: see RequirementFor.
  std::optional<bool> strict;
  bool keep_going = false;  // continue after a failure
  bool fail_on_warning = false;
  std::string junit_path;  // the JUnit report's path; empty: none
  int jobs = 0;            // the maximum number of concurrent clusters; 0: automatic

  Duration ElectionTimeout() const { return Duration{hold_duration.us * 5 / 2 + latency.us * 20}; }
  // Returns how long to wait for the nodes to serve again after a fault.
  Duration RecoveryTimeout() const { return std::max(init_timeout, ElectionTimeout() * 2); }
};

}  // namespace tidemark::run

#endif  // TIDEMARK_HARNESS_RUN_OPTIONS_H_
