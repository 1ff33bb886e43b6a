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
  enum class Score : uint8_t {
    kFailed,  // an answer was wrong
    kCrashed,
    kNoVerdict,  // another error, such as output that is not a message
    kNotCarriedOut,
    kExcused,  // not carried out, but the run does not demand that; it counts as skipped
    kPassed,
    kNotPlayed,
    kLeftOut,
  };

  // Both lists must outlive this object.
  Scoreboard(const std::vector<Scenario>& scenarios, const std::vector<Outcome>& outcomes);

  // Returns, for example, "1 scenario failed, 20 passed, 12 skipped."
  std::string Counts() const;
  // Returns a few indented lines about the scenarios that were played and did not pass. A wrong
  // answer gets a hint that states the rule that the scenario tests.
  std::string Lines() const;
  // Returns a line that counts the reasons for which scenarios were left out; empty if none was.
  std::string LeftOutLine() const;
  // Adds a JUnit test case for each scenario to `results`.
  void AddResults(Workload workload, std::vector<transcript::Result>* results) const;

 private:
  struct Row {
    const Scenario* scenario = nullptr;
    const Outcome* outcome = nullptr;  // null if it was not played
    Score score = Score::kNotPlayed;
    std::string why = {};  // the reason for the score; may be empty

    std::string Words() const;
  };

  std::string LinesOf(Score score) const;

  std::vector<Row> rows_;
};

}  // namespace tidemark::run

#endif  // TIDEMARK_HARNESS_RUN_SCOREBOARD_H_
