#include "harness/run/scoreboard.h"

#include <algorithm>
#include <map>
#include <string_view>

#include "common/base/concat.h"
#include "common/text/one_line.h"
#include "harness/workload/explanation.h"

namespace tidemark::run {
namespace {

using ScenarioStatus = Scoreboard::ScenarioStatus;

std::string_view StatusLabel(ScenarioStatus status) {
  switch (status) {
    case ScenarioStatus::kPassed:
      return "passed";
    case ScenarioStatus::kFailed:
      return "failed";
    case ScenarioStatus::kCrashed:
      return "crashed";
    case ScenarioStatus::kNoVerdict:
      return "had no verdict";
    case ScenarioStatus::kNotCarriedOut:
    case ScenarioStatus::kExcused:
      return "not carried out";
    case ScenarioStatus::kNotPlayed:
      return "not played";
    case ScenarioStatus::kExcluded:
      return "left out";
  }
  return "";
}

bool IsSkipped(ScenarioStatus status) {
  return status == ScenarioStatus::kExcused || status == ScenarioStatus::kNotPlayed ||
         status == ScenarioStatus::kExcluded;
}

std::string FormatRuleHint(const Scenario& scenario) {
  return scenario.rule.empty()
             ? ""
             : Concat("    Hint (other mistakes can fail it too): ", scenario.rule, "\n");
}

}  // namespace

Scoreboard::Scoreboard(const std::vector<Scenario>& scenarios,
                       const std::vector<ClusterOutcome>& outcomes) {
  std::map<std::string, const ClusterOutcome*> outcome_by_name;
  for (const ClusterOutcome& outcome : outcomes) {
    outcome_by_name.emplace(outcome.scenario_name, &outcome);
  }
  for (const Scenario& scenario : scenarios) {
    const ClusterOutcome* const outcome = outcome_by_name[scenario.name];
    if (outcome == nullptr) {
      rows_.push_back({&scenario, nullptr,
                       scenario.exclusion_reason.empty() ? ScenarioStatus::kNotPlayed
                                                         : ScenarioStatus::kExcluded,
                       scenario.exclusion_reason});
    } else if (!outcome->trial_result.violations.empty()) {
      rows_.push_back({&scenario, outcome, ScenarioStatus::kFailed,
                       "a wrong answer. " + Explain(outcome->trial_result).summary});
    } else if (outcome->HasFailed()) {
      rows_.push_back(
          {&scenario, outcome,
           outcome->node_crashed ? ScenarioStatus::kCrashed : ScenarioStatus::kNoVerdict,
           OneLine(outcome->setup_error.substr(0, outcome->setup_error.find('\n')), 120)});
    } else if (outcome->skipped_step_reason.empty()) {
      rows_.push_back({&scenario, outcome, ScenarioStatus::kPassed});
    } else {
      rows_.push_back(
          {&scenario, outcome,
           outcome->MissesRequirement() ? ScenarioStatus::kNotCarriedOut : ScenarioStatus::kExcused,
           outcome->skipped_step_reason});
    }
  }
}

std::string Scoreboard::Row::LabelWithReason() const {
  return Concat(StatusLabel(status), reason.empty() ? "" : ": ", reason);
}

std::string Scoreboard::FormatCounts() const {
  std::string text;
  const auto append_count = [&text](int64_t count, std::string_view label) {
    if (count == 0) return;
    text += text.empty() ? Concat(count, count == 1 ? " scenario " : " scenarios ", label)
                         : Concat(", ", count, " ", label);
  };
  for (const ScenarioStatus status :
       {ScenarioStatus::kFailed, ScenarioStatus::kCrashed, ScenarioStatus::kNoVerdict,
        ScenarioStatus::kNotCarriedOut, ScenarioStatus::kPassed}) {
    append_count(std::ranges::count(rows_, status, &Row::status), StatusLabel(status));
  }
  append_count(std::ranges::count_if(rows_, [](const Row& row) { return IsSkipped(row.status); }),
               "skipped");
  return text + ".";
}

std::string Scoreboard::FormatRowsWith(ScenarioStatus status) const {
  constexpr size_t kMaxExplainedRows = 2, kMaxNamedRows = 6;
  std::vector<const Row*> rows;
  for (const Row& row : rows_) {
    if (row.status == status) rows.push_back(&row);
  }
  if (IsSkipped(status) && rows.size() > kMaxExplainedRows) {
    return Concat("  Of the skipped scenarios, ", rows.size(),
                  " could not be carried out. For example, ", rows[0]->scenario->name, ": ",
                  rows[0]->reason, ".\n");
  }
  const size_t explained_count = rows.size() > kMaxExplainedRows ? 1 : rows.size();
  std::string lines, names;
  for (size_t i = 0; i < std::min(rows.size(), explained_count + kMaxNamedRows); ++i) {
    const Scenario& scenario = *rows[i]->scenario;
    if (i < explained_count) {
      ConcatTo(&lines, "  ", scenario.name, "  ", rows[i]->LabelWithReason(), "\n",
               status == ScenarioStatus::kFailed ? FormatRuleHint(scenario) : "");
    } else {
      ConcatTo(&names, names.empty() ? "" : ", ", scenario.name);
    }
  }
  if (!names.empty()) {
    ConcatTo(
        &lines, "  ", rows.size() - explained_count, " more ", StatusLabel(status), ": ", names,
        rows.size() > explained_count + kMaxNamedRows ? ", … (--junit FILE lists all)\n" : "\n");
  }
  if (status == ScenarioStatus::kFailed && rows.size() > 1) {
    lines += "  One mistake often fails many scenarios, so begin with the first.\n";
  }
  return lines;
}

std::string Scoreboard::FormatProblems() const {
  const std::string failures =
      Concat(FormatRowsWith(ScenarioStatus::kFailed), FormatRowsWith(ScenarioStatus::kCrashed),
             FormatRowsWith(ScenarioStatus::kNoVerdict));
  return failures.empty() ? FormatRowsWith(ScenarioStatus::kNotCarriedOut) +
                                FormatRowsWith(ScenarioStatus::kExcused)
                          : failures;
}

std::string Scoreboard::FormatExclusions() const {
  std::map<std::string, size_t> count_by_reason;
  size_t excluded_count = 0;
  for (const Row& row : rows_) {
    if (row.status != ScenarioStatus::kExcluded) continue;
    ++count_by_reason[row.reason];
    ++excluded_count;
  }
  std::string text;
  for (const auto& [reason, reason_count] : count_by_reason) {
    ConcatTo(&text, text.empty() ? "" : ", ", reason, " (", reason_count, ")");
  }
  return excluded_count == 0
             ? ""
             : Concat("  The reasons for the other ", excluded_count, ": ", text, ".\n");
}

void Scoreboard::AppendJunitResults(Workload workload,
                                    std::vector<transcript::TestCaseResult>* results) const {
  for (const Row& row : rows_) {
    transcript::TestCaseResult& result = results->emplace_back();
    result.path = Concat(NameOf(workload), "/", row.scenario->name);
    result.report_text = row.LabelWithReason();
    if (row.outcome != nullptr) {
      result.elapsed_ms = static_cast<double>(row.outcome->elapsed.ToMillis());
    }
    if (row.status == ScenarioStatus::kFailed) {
      const workload::Explanation explanation = Explain(row.outcome->trial_result);
      result.verdict = transcript::ReplayVerdict::kMismatch;
      result.report_text =
          Concat(explanation.headline, "\n", explanation.details, FormatRuleHint(*row.scenario));
    } else if (IsSkipped(row.status)) {
      result.is_skipped = true;
    } else if (row.status != ScenarioStatus::kPassed) {
      result.verdict = transcript::ReplayVerdict::kCannotRun;
      if (row.outcome->HasFailed()) {
        result.report_text = Concat(StatusLabel(row.status), ": ", row.outcome->setup_error);
      }
    }
  }
}

}  // namespace tidemark::run
