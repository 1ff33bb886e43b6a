// What has become of each scenario of a workload.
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
  enum class Score : uint8_t { kPassed, kFailed, kNotCarriedOut, kNotPlayed, kLeftOut };

  // Both must outlive this object.
  Scoreboard(const std::vector<Scenario>& scenarios, const std::vector<Outcome>& outcomes);

  // Returns, for example, "20 of 32 scenarios passed (4 not carried out, 8 left out)."
  std::string Counts() const;
  // Returns an indented line for each scenario. If a scenario found a wrong answer, adds a hint
  // that states the rule that the scenario tests.
  std::string Lines() const;
  // Adds a test case for each scenario.
  void AddResults(Workload workload, bool strict, std::vector<transcript::Result>* results) const;

 private:
  struct Row {
    const Scenario* scenario = nullptr;
    const Outcome* outcome = nullptr;  // null if it was not played
    Score score = Score::kNotPlayed;
    std::string why = {};  // may be empty

    bool HasWrongAnswer() const {
      return outcome != nullptr && !outcome->result.violations.empty();
    }
    std::string Words() const;
  };

  std::vector<Row> rows_;
};

}  // namespace tidemark::run

#endif  // TIDEMARK_HARNESS_RUN_SCOREBOARD_H_
