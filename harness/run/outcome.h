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
enum class ScenarioRequirement : uint8_t { kNone, kLeaderChange, kNamedByUser, kStrict };

struct ClusterOutcome {
  workload::TrialResult trial_result;
  std::string setup_error;  // why the nodes could not be tested, safe to print; empty if they could
  std::string scratch_dir;  // the folder with the nodes' stderr and working directory
  std::string scenario_name = {};  // empty for random requests
  // Empty if no step of the scenario was skipped.
  std::string skipped_step_reason = {};
  Duration elapsed = {};               // how long the scenario ran
  bool node_crashed = false;           // a node exited during the scenario
  bool timed_out_on_election = false;  // a step was skipped because no election came in time
  ScenarioRequirement requirement = ScenarioRequirement::kNone;
  std::vector<Warning> warnings = {};
  std::string uncaught_exception = {};  // from a node's stderr; may be empty

  bool HasFailed() const { return !trial_result.violations.empty() || !setup_error.empty(); }
  bool MissesRequirement() const {
    return requirement != ScenarioRequirement::kNone && !skipped_step_reason.empty();
  }
  bool HadElection() const {
    std::set<std::string> leaders;
    for (const workload::Call& call : trial_result.calls) {
      if (!call.leader.empty()) leaders.insert(call.leader);
    }
    return leaders.size() > 1;
  }
  // Returns the first leader that was observed; "" if none was.
  std::string FirstLeader() const {
    for (const workload::Call& call : trial_result.calls) {
      if (!call.leader.empty()) return call.leader;
    }
    return "";
  }
  static bool MakesUnreachable(const cluster::FaultPeriod& period) {
    return period.is_isolating || period.kind == cluster::FaultKind::kKill ||
           period.kind == cluster::FaultKind::kPause;
  }
  // Returns whether the node was cut off, paused or dead from the call's beginning to its end.
  bool WasUnreachable(const std::string& node, const workload::Call& call) const {
    return std::ranges::any_of(
        trial_result.faults.periods(), [&](const cluster::FaultPeriod& period) {
          return MakesUnreachable(period) && period.node == node &&
                 period.begins_at <= call.invoked_at && period.ends_at >= call.ended_at;
        });
  }
  bool ReplacedLeader() const {
    const std::string leader = FirstLeader();
    return std::ranges::any_of(trial_result.calls, [&](const workload::Call& call) {
      return call.succeeded && !call.IsRead() && call.node != leader &&
             WasUnreachable(leader, call);
    });
  }
};

}  // namespace tidemark::run

#endif  // TIDEMARK_HARNESS_RUN_OUTCOME_H_
