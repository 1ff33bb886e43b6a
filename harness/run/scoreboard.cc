#include "harness/run/scoreboard.h"

#include <algorithm>
#include <map>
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
    case Score::kCrashed:
      return "crashed";
    case Score::kNoVerdict:
      return "had no verdict";
    case Score::kNotCarriedOut:
    case Score::kExcused:
      return "not carried out";
    case Score::kNotPlayed:
      return "not played";
    case Score::kLeftOut:
      return "left out";
  }
  return "";
}

bool IsSkipped(Score score) {
  return score == Score::kExcused || score == Score::kNotPlayed || score == Score::kLeftOut;
}

std::string RuleLine(const Scenario& scenario) {
  return scenario.rule.empty()
             ? ""
             : Concat("    Hint (other mistakes can fail it too): ", scenario.rule, "\n");
}

}  // namespace

Scoreboard::Scoreboard(const std::vector<Scenario>& scenarios,
                       const std::vector<Outcome>& outcomes) {
  std::map<std::string, const Outcome*> by_name;
  for (const Outcome& outcome : outcomes) by_name.emplace(outcome.scenario, &outcome);
  for (const Scenario& scenario : scenarios) {
    const Outcome* const outcome = by_name[scenario.name];
    if (outcome == nullptr) {
      rows_.push_back({&scenario, nullptr,
                       scenario.left_out.empty() ? Score::kNotPlayed : Score::kLeftOut,
                       scenario.left_out});
    } else if (!outcome->result.violations.empty()) {
      rows_.push_back({&scenario, outcome, Score::kFailed,
                       "a wrong answer. " + Explain(outcome->result).sentence});
    } else if (outcome->failed()) {
      rows_.push_back({&scenario, outcome, outcome->crashed ? Score::kCrashed : Score::kNoVerdict,
                       OneLine(outcome->trouble.substr(0, outcome->trouble.find('\n')), 120)});
    } else if (outcome->not_carried_out.empty()) {
      rows_.push_back({&scenario, outcome, Score::kPassed});
    } else {
      rows_.push_back({&scenario, outcome,
                       outcome->MissesDemand() ? Score::kNotCarriedOut : Score::kExcused,
                       outcome->not_carried_out});
    }
  }
}

std::string Scoreboard::Row::Words() const {
  return Concat(WordsFor(score), why.empty() ? "" : ": ", why);
}

std::string Scoreboard::Counts() const {
  std::string text;
  const auto add = [&text](int64_t count, std::string_view words) {
    if (count == 0) return;
    text += text.empty() ? Concat(count, count == 1 ? " scenario " : " scenarios ", words)
                         : Concat(", ", count, " ", words);
  };
  for (const Score score : {Score::kFailed, Score::kCrashed, Score::kNoVerdict,
                            Score::kNotCarriedOut, Score::kPassed}) {
    add(std::ranges::count(rows_, score, &Row::score), WordsFor(score));
  }
  add(std::ranges::count_if(rows_, [](const Row& row) { return IsSkipped(row.score); }), "skipped");
  return text + ".";
}

std::string Scoreboard::LinesOf(Score score) const {
  constexpr size_t kMaxExplained = 2, kMaxNamed = 6;
  std::vector<const Row*> rows;
  for (const Row& row : rows_) {
    if (row.score == score) rows.push_back(&row);
  }
  if (IsSkipped(score) && rows.size() > kMaxExplained) {
    return Concat("  Of the skipped scenarios, ", rows.size(),
                  " could not be carried out. For example, ", rows[0]->scenario->name, ": ",
                  rows[0]->why, ".\n");
  }
  const size_t explained = rows.size() > kMaxExplained ? 1 : rows.size();
  std::string lines, names;
  for (size_t i = 0; i < std::min(rows.size(), explained + kMaxNamed); ++i) {
    const Scenario& scenario = *rows[i]->scenario;
    if (i < explained) {
      ConcatTo(&lines, "  ", scenario.name, "  ", rows[i]->Words(), "\n",
               score == Score::kFailed ? RuleLine(scenario) : "");
    } else {
      ConcatTo(&names, names.empty() ? "" : ", ", scenario.name);
    }
  }
  if (!names.empty()) {
    ConcatTo(&lines, "  ", rows.size() - explained, " more ", WordsFor(score), ": ", names,
             rows.size() > explained + kMaxNamed ? ", … (--junit FILE lists all)\n" : "\n");
  }
  if (score == Score::kFailed && rows.size() > 1)
    lines += "  One mistake often fails many scenarios, so begin with the first.\n";
  return lines;
}

std::string Scoreboard::Lines() const {
  const std::string failures =
      Concat(LinesOf(Score::kFailed), LinesOf(Score::kCrashed), LinesOf(Score::kNoVerdict));
  return failures.empty() ? LinesOf(Score::kNotCarriedOut) + LinesOf(Score::kExcused) : failures;
}

std::string Scoreboard::LeftOutLine() const {
  std::map<std::string, size_t> reasons;
  size_t count = 0;
  for (const Row& row : rows_) {
    if (row.score != Score::kLeftOut) continue;
    ++reasons[row.why];
    ++count;
  }
  std::string text;
  for (const auto& [why, rows] : reasons)
    ConcatTo(&text, text.empty() ? "" : ", ", why, " (", rows, ")");
  return count == 0 ? "" : Concat("  The reasons for the other ", count, ": ", text, ".\n");
}

void Scoreboard::AddResults(Workload workload, std::vector<transcript::Result>* results) const {
  for (const Row& row : rows_) {
    transcript::Result& result = results->emplace_back();
    result.path = Concat(NameOf(workload), "/", row.scenario->name);
    result.text = row.Words();
    if (row.outcome != nullptr) result.ms = static_cast<double>(row.outcome->took.ToMillis());
    if (row.score == Score::kFailed) {
      const workload::Explanation explanation = Explain(row.outcome->result);
      result.verdict = transcript::Verdict::kMismatch;
      result.text =
          Concat(explanation.headline, "\n", explanation.details, RuleLine(*row.scenario));
    } else if (IsSkipped(row.score)) {
      result.skipped = true;
    } else if (row.score != Score::kPassed) {
      result.verdict = transcript::Verdict::kCannotRun;
      if (row.outcome->failed())
        result.text = Concat(WordsFor(row.score), ": ", row.outcome->trouble);
    }
  }
}

}  // namespace tidemark::run
