// The result of each scenario in one workload.
#ifndef TIDEMARK_HARNESS_RUN_SCOREBOARD_H_
#define TIDEMARK_HARNESS_RUN_SCOREBOARD_H_

#include <cstdint>
#include <string>
#include <vector>

#include "harness/run/outcome.h"
#include "harness/run/scenario.h"
#include "harness/transcript/junit.h"

namespace tidemark::run {

class Scoreboard {
 public:
  enum class ScenarioStatus : uint8_t {
    kFailed,  // an answer was wrong
    kCrashed,
    kNoVerdict,  // another error, such as output that is not a message
    kNotCarriedOut,
    kExcused,  // not carried out, but the run does not require that; it counts as skipped
    kPassed,
    kNotPlayed,
    kExcluded,
  };

  // Both lists must outlive this object.
  Scoreboard(const std::vector<Scenario>& scenarios, const std::vector<ClusterOutcome>& outcomes);

  // Returns, for example, "1 scenario failed, 20 passed, 12 skipped."
  std::string FormatCounts() const;
  // Returns a few indented lines about the scenarios that were played and did not pass. A wrong
  // answer gets a hint that states the rule that the scenario tests.
  std::string FormatProblems() const;
  // Returns a line that counts the reasons for which scenarios were excluded; empty if none was.
  std::string FormatExclusions() const;
  // Adds a JUnit test case for each scenario to `results`.
  void AppendJunitResults(Workload workload,
                          std::vector<transcript::TestCaseResult>* results) const;

 private:
  struct Row {
    const Scenario* scenario = nullptr;
    const ClusterOutcome* outcome = nullptr;  // null if it was not played
    ScenarioStatus status = ScenarioStatus::kNotPlayed;
    std::string reason = {};  // may be empty

    std::string LabelWithReason() const;
  };

  std::string FormatRowsWith(ScenarioStatus status) const;

  std::vector<Row> rows_;
};

}  // namespace tidemark::run

#endif  // TIDEMARK_HARNESS_RUN_SCOREBOARD_H_
