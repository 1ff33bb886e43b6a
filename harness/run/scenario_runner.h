// Plays scenarios, each on fresh nodes, and several at a time.
#ifndef TIDEMARK_HARNESS_RUN_SCENARIO_RUNNER_H_
#define TIDEMARK_HARNESS_RUN_SCENARIO_RUNNER_H_

#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "harness/run/fixed_leader.h"
#include "harness/run/outcome.h"
#include "harness/run/scenario.h"
#include "harness/run/status_line.h"
#include "harness/transcript/player.h"

namespace tidemark::run {

// Constraints on how the node's clusters may be run on this machine.
struct Conditions {
  bool own_folder = true;
  size_t max_jobs = SIZE_MAX;
  bool shares_files = false;  // if true, clusters run one at a time, with new keys and msg_ids
  // How long a cluster takes to start. Clusters start this far apart (at most 1 s), because
  // starting uses the most CPU.
  Duration init_time;
};

struct PlayedScenario {
  Scenario scenario;
  Outcome outcome;
  bool stalled = false;  // the nodes never served, or stopped serving without a crash
};

class ScenarioRunner {
 public:
  // All references and pointers must outlive this object. `new_folder` returns an empty folder.
  ScenarioRunner(const Options& options, Workload workload, const Dialect& dialect,
                 const Conditions& conditions, FixedLeader* fixed_leader,
                 std::function<std::string()> new_folder, StatusLine* status);

  enum class Until { kAllHaveEnded, kViolation };
  // Plays the scenarios, and returns their results. A signal or the deadline cancels unfinished
  // ones. A scenario may be retried if a step could not be carried out; only the last result is
  // returned. Waits for an election are shortened while the nodes seem to have a fixed leader.
  std::vector<PlayedScenario> Play(const std::vector<Scenario>& scenarios, Until until);

  // Sets a deadline, `limit` from now, for all further scenarios. Those scenarios are not announced
  // in the status line, and are not retried.
  void LimitTo(Duration limit) { deadline_ = Time() + status_.Elapsed() + limit; }
  bool OutOfTime() const;
  size_t jobs() const;
  std::string TextOf(const Scenario& scenario) const;
  transcript::PlayOptions NewPlayOptions() const;

 private:
  struct Try {
    const Scenario* scenario = nullptr;
    int number = 1;
    Duration took = {};    // the total time of the finished tries, without the nodes' startup
    bool hurried = false;  // the current try has short waits for an election
  };

  bool IsLimited() const { return deadline_ != Time::Never(); }
  bool Hurries() const { return fixed_leader_.IsEvident() && !IsLimited(); }
  bool IsWorthAnotherTry(const Try& last, const Outcome& outcome) const;

  const Options& options_;
  const Workload workload_;
  const Dialect& dialect_;
  const Conditions& conditions_;
  FixedLeader& fixed_leader_;
  const std::function<std::string()> new_folder_;
  StatusLine& status_;
  Time deadline_ = Time::Never();
  bool replaces_leaders_ = false;  // a scenario has shown a change of leader
};

}  // namespace tidemark::run

#endif  // TIDEMARK_HARNESS_RUN_SCENARIO_RUNNER_H_
