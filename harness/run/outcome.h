// What one cluster of a run has shown.
#ifndef TIDEMARK_HARNESS_RUN_OUTCOME_H_
#define TIDEMARK_HARNESS_RUN_OUTCOME_H_

#include <algorithm>
#include <set>
#include <string>
#include <vector>

#include "harness/workload/trial.h"

namespace tidemark::run {

struct Outcome {
  workload::Result result;
  std::string trouble;  // why the nodes could not be tested, safe to print; empty if they could
  std::string scratch;  // has the nodes' stderr and their folder
  std::string scenario = {};         // its name; empty for random requests
  std::string not_carried_out = {};  // why a step of the scenario was skipped; empty if none was
  Duration took = {};                // by the scenario
  bool crashed = false;              // the scenario's trouble is that a node has ended
  bool awaited_election = false;     // it was not carried out because that wait ran out
  // Safe to print. Each begins with a line in lower case, and may go on with an indented example.
  std::vector<std::string> warnings = {};
  std::string exception = {};  // see UncaughtException

  bool failed() const { return !result.violations.empty() || !trouble.empty(); }
  bool HadElection() const {
    std::set<std::string> leaders;
    for (const workload::Call& call : result.calls) {
      if (!call.leader.empty()) leaders.insert(call.leader);
    }
    return leaders.size() > 1;
  }
  // Returns an empty name if no leader was found.
  std::string FirstLeader() const {
    for (const workload::Call& call : result.calls) {
      if (!call.leader.empty()) return call.leader;
    }
    return "";
  }
  static bool KeepsAway(const cluster::FaultPeriod& period) {
    return period.isolates || period.kind == cluster::FaultKind::kKill ||
           period.kind == cluster::FaultKind::kPause;
  }
  // Returns whether the node was cut off, paused or dead from the call's beginning to its end.
  bool WasAway(const std::string& node, const workload::Call& call) const {
    return std::ranges::any_of(result.faults.periods(), [&](const cluster::FaultPeriod& period) {
      return KeepsAway(period) && period.node == node && period.from <= call.invoked &&
             period.to >= call.ended;
    });
  }
  bool ReplacedLeader() const {
    const std::string leader = FirstLeader();
    return std::ranges::any_of(result.calls, [&](const workload::Call& call) {
      return call.ok && !call.IsRead() && call.node != leader && WasAway(leader, call);
    });
  }
};

}  // namespace tidemark::run

#endif  // TIDEMARK_HARNESS_RUN_OUTCOME_H_
