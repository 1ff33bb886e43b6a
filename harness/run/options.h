// What the user chooses for `harness run`.
#ifndef TIDEMARK_HARNESS_RUN_OPTIONS_H_
#define TIDEMARK_HARNESS_RUN_OPTIONS_H_

#include <algorithm>
#include <cstdint>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "cluster/fault.h"
#include "common/base/time.h"
#include "harness/workload/workload.h"

namespace tidemark::run {

// The exit statuses, apart from 128 plus the number of a signal.
enum class Status : uint8_t { kKept = 0, kBroken = 1, kWrongUsage = 2, kNoVerdict = 3 };

using cluster::FaultKind;
using workload::Workload;

// As --nemesis spells them.
inline constexpr std::pair<std::string_view, FaultKind> kFaultNames[] = {
    {"partition", FaultKind::kPartition},
    {"lag", FaultKind::kLag},
    {"pause", FaultKind::kPause},
    {"kill", FaultKind::kKill},
    {"restart", FaultKind::kRestart}};

inline constexpr std::string_view kDefaultStore = "harness-run";

struct Options {
  std::vector<std::string> command;
  std::vector<Workload> workloads;  // empty: ryw, and lin-kv if the node knows its requests
  // kKill is for good, and hits a minority: that is fair to a node that keeps nothing on disk.
  std::set<FaultKind> faults = {FaultKind::kPartition, FaultKind::kLag, FaultKind::kPause,
                                FaultKind::kKill};
  int nodes = 3;
  double rate = 200;                             // random requests a second
  Duration time_limit = Duration::Millis(3000);  // of the random requests of a workload
  Duration fault_interval = Duration::Millis(300);
  Duration hold = Duration::Millis(6000);  // the longest wait of a node that is outlasted
  Duration init_limit = Duration::Millis(10'000);
  Duration latency;
  bool exponential_latency = false;
  bool like_maelstrom = false;
  uint64_t seed = 1;
  std::string store;                        // a folder
  std::vector<std::string> scenario_files;  // the user's own
  // Only these scenarios are played, whatever `faults` says, and no random faults. Empty: all.
  std::vector<std::string> only;
  bool strict = false;      // a scenario that cannot be carried out prevents a pass
  bool keep_going = false;  // after a failure
  bool fail_on_warning = false;
  std::string junit;  // a file; empty: none
  int jobs = 0;       // the most clusters at a time; 0: as many as the node allows

  Duration ElectionLimit() const { return Duration{hold.us * 5 / 2 + latency.us * 20}; }
  // For nodes that must serve again.
  Duration RecoveryLimit() const { return std::max(init_limit, ElectionLimit() * 2); }
};

}  // namespace tidemark::run

#endif  // TIDEMARK_HARNESS_RUN_OPTIONS_H_
