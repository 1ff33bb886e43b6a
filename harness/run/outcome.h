// What one cluster of a run has shown.
#ifndef TIDEMARK_HARNESS_RUN_OUTCOME_H_
#define TIDEMARK_HARNESS_RUN_OUTCOME_H_

#include <set>
#include <string>

#include "harness/workload/trial.h"

namespace tidemark::run {

struct Outcome {
  workload::Result result;
  std::string trouble;  // why the nodes could not be tested, safe to print; empty if they could
  std::string scratch;  // has the nodes' stderr and their folder
  std::string scenario = {};         // its name; empty for random requests
  std::string not_carried_out = {};  // why a step of the scenario was skipped; empty if none was
  Duration took = {};                // by the scenario

  bool failed() const { return !result.violations.empty() || !trouble.empty(); }
  bool HadElection() const {
    std::set<std::string> leaders;
    for (const workload::Call& call : result.calls) {
      if (!call.leader.empty()) leaders.insert(call.leader);
    }
    return leaders.size() > 1;
  }
};

}  // namespace tidemark::run

#endif  // TIDEMARK_HARNESS_RUN_OUTCOME_H_
