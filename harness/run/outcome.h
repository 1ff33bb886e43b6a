// The result of testing one cluster.
#ifndef TIDEMARK_HARNESS_RUN_OUTCOME_H_
#define TIDEMARK_HARNESS_RUN_OUTCOME_H_

#include <algorithm>
#include <cstdint>
#include <set>
#include <string>
#include <vector>

#include "harness/transcript/script/warning_kind.h"
#include "harness/workload/trial.h"

namespace tidemark::run {

struct Warning {
  transcript::WarningKind kind = transcript::WarningKind::kLooseLine;
  // Sanitized for printing: a lower-case line, optionally followed by an indented example.
  std::string text;
};

// Why a run may pass only if a scenario is carried out.
enum class Demand : uint8_t { kNone, kLeaderChange, kNamed, kStrict };

struct Outcome {
  workload::Result result;
  std::string trouble;  // why the nodes could not be tested, safe to print; empty if they could
  std::string scratch;  // the folder with the nodes' stderr and working directory
  std::string scenario = {};         // the scenario's name; empty for random requests
  std::string not_carried_out = {};  // why a step of the scenario was skipped; empty if none was
  Duration took = {};                // how long the scenario ran
  bool crashed = false;              // a node exited during the scenario
  bool awaited_election = false;     // a step was skipped because no election came in time
  Demand demand = Demand::kNone;
  std::vector<Warning> warnings = {};
  std::string exception = {};  // an uncaught exception found in a node's stderr; may be empty

  bool failed() const { return !result.violations.empty() || !trouble.empty(); }
  bool MissesDemand() const { return demand != Demand::kNone && !not_carried_out.empty(); }
  bool HadElection() const {
    std::set<std::string> leaders;
    for (const workload::Call& call : result.calls) {
      if (!call.leader.empty()) leaders.insert(call.leader);
    }
    return leaders.size() > 1;
  }
  // Returns the first leader that was observed; "" if none was.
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
