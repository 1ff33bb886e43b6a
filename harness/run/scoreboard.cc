#include "harness/run/scoreboard.h"

#include <algorithm>
#include <string_view>

#include "common/base/concat.h"
#include "common/text/one_line.h"
#include "harness/workload/explanation.h"

namespace tidemark::run {
namespace {

using Score = Scoreboard::Score;

std::string_view WordsFor(Score score) {
  switch (score) {
    case Score::kPassed:
      return "passed";
    case Score::kFailed:
      return "failed";
    case Score::kNotCarriedOut:
      return "not carried out";
    case Score::kNotPlayed:
      return "not played";
    case Score::kLeftOut:
      return "left out";
  }
  return "";
}

std::string RuleLine(const Scenario& scenario) {
  return scenario.rule.empty()
             ? ""
             : Concat("    Hint (other mistakes can fail it too): ", scenario.rule, "\n");
}

}  // namespace

Scoreboard::Scoreboard(const std::vector<Scenario>& scenarios,
                       const std::vector<Outcome>& outcomes) {
  for (const Scenario& scenario : scenarios) {
    const auto outcome = std::ranges::find(outcomes, scenario.name, &Outcome::scenario);
    if (outcome == outcomes.end()) {
      rows_.push_back({&scenario, nullptr,
                       scenario.left_out.empty() ? Score::kNotPlayed : Score::kLeftOut,
                       scenario.left_out});
    } else if (outcome->failed()) {
      rows_.push_back({&scenario, &*outcome, Score::kFailed,
                       outcome->result.violations.empty()
                           ? OneLine(outcome->trouble.substr(0, outcome->trouble.find('\n')), 120)
                           : "a wrong answer. " + Explain(outcome->result).sentence});
    } else {
      rows_.push_back({&scenario, &*outcome,
                       outcome->not_carried_out.empty() ? Score::kPassed : Score::kNotCarriedOut,
                       outcome->not_carried_out});
    }
  }
}

std::string Scoreboard::Row::Words() const {
  return Concat(WordsFor(score), why.empty() ? "" : ": ", why);
}

std::string Scoreboard::Counts() const {
  const auto count = [this](Score score) { return std::ranges::count(rows_, score, &Row::score); };
  std::string others;
  for (const Score score :
       {Score::kFailed, Score::kNotCarriedOut, Score::kNotPlayed, Score::kLeftOut}) {
    if (count(score) > 0)
      ConcatTo(&others, others.empty() ? " (" : ", ", count(score), " ", WordsFor(score));
  }
  return Concat(count(Score::kPassed), " of ", rows_.size(),
                rows_.size() == 1 ? " scenario" : " scenarios", " passed", others,
                others.empty() ? "." : ").");
}

std::string Scoreboard::Lines() const {
  size_t width = 0;
  for (const Row& row : rows_) width = std::max(width, row.scenario->name.size());
  std::string lines;
  for (const Row& row : rows_) {
    const std::string& name = row.scenario->name;
    ConcatTo(&lines, "  ", name, std::string(width + 2 - name.size(), ' '), row.Words(), "\n",
             row.HasWrongAnswer() ? RuleLine(*row.scenario) : "");
  }
  if (std::ranges::count_if(rows_, &Row::HasWrongAnswer) > 1) {
    lines +=
        "  One mistake often fails many scenarios, so most of these hints may not apply. The "
        "failure at the top is only the first in this list.\n";
  }
  return lines;
}

void Scoreboard::AddResults(Workload workload, bool strict,
                            std::vector<transcript::Result>* results) const {
  for (const Row& row : rows_) {
    transcript::Result& result = results->emplace_back();
    result.path = Concat(NameOf(workload), "/", row.scenario->name);
    result.text = row.Words();
    if (row.outcome != nullptr) result.ms = static_cast<double>(row.outcome->took.ToMillis());
    if (row.HasWrongAnswer()) {
      const workload::Explanation explanation = Explain(row.outcome->result);
      result.verdict = transcript::Verdict::kMismatch;
      result.text =
          Concat(explanation.headline, "\n", explanation.details, RuleLine(*row.scenario));
    } else if (row.score == Score::kFailed || (strict && row.score == Score::kNotCarriedOut)) {
      result.verdict = transcript::Verdict::kCannotRun;
      if (row.score == Score::kFailed) result.text = Concat("failed: ", row.outcome->trouble);
    } else {
      result.skipped = row.score != Score::kPassed;
    }
  }
}

}  // namespace tidemark::run
