#include "harness/run/regression_test.h"

#include <algorithm>
#include <chrono>
#include <set>
#include <utility>

#include "common/base/concat.h"
#include "harness/report/read_replay.h"
#include "harness/run/repro_transcript.h"
#include "harness/transcript/lines.h"
#include "harness/transcript/update/shrink.h"
#include "harness/workload/explanation.h"

namespace tidemark::run {
namespace {

constexpr size_t kMaxTestLines = 30;

bool ExceedsLineLimit(const Scenario& scenario, const ScenarioRunner& runner) {
  return transcript::SplitLines(runner.AdaptedTextOf(scenario)).size() >= kMaxTestLines;
}

class RegressionTestSearch {
 public:
  explicit RegressionTestSearch(ScenarioRunner* runner) : runner_(*runner) {
    runner_.SetTimeLimit(Duration::Millis(60'000));
  }

  bool IsDone() const {
    return runner_.IsOutOfTime() || (best_test_ && !is_best_test_long_ &&
                                     best_test_->failure_count == best_test_->replay_count);
  }
  const std::optional<RegressionTest>& best_test() const { return best_test_; }

  // Replays the scenario a few times, and keeps it if it fails at least as often as the best so
  // far. Skips a long scenario, unless `even_if_long`. Any short one that fails replaces it.
  void TryScenario(const Scenario& scenario, bool even_if_long = false) {
    const bool is_long = ExceedsLineLimit(scenario, runner_);
    if (is_long && !even_if_long) return;
    const std::vector<Scenario> copies(std::clamp<size_t>(runner_.MaxParallelJobs(), 2, 6),
                                       scenario);
    RegressionTest test;
    for (const PlayedScenario& played_scenario :
         runner_.Play(copies, ScenarioRunner::StopWhen::kAllHaveEnded)) {
      ++test.replay_count;
      if (played_scenario.outcome.trial_result.violations.empty() || ++test.failure_count > 1) {
        continue;
      }
      const workload::Explanation explanation = Explain(played_scenario.outcome.trial_result);
      const std::string note =
          Concat(report::kFailureNotePrefix, explanation.headline,
                 explanation.cause_text.empty() ? "" : " ", explanation.cause_text);
      test.text = Concat(R"({"note": )", json::Json::String(note).ToMessageText(), "}\n",
                         runner_.AdaptedTextOf(scenario));
    }
    if (test.failure_count > 0 &&
        (!best_test_ || is_best_test_long_ || test.failure_count >= best_test_->failure_count)) {
      is_best_test_long_ = is_long;
      best_test_ = std::move(test);
    }
  }

  void TryShrunk(Scenario scenario) {
    TryScenario(scenario);
    transcript::PlayOptions play_options = runner_.NewPlayOptions();
    const auto deadline = std::chrono::steady_clock::now() + std::chrono::seconds(15);
    play_options.is_cancelled = [&] {
      return runner_.IsOutOfTime() || std::chrono::steady_clock::now() > deadline;
    };
    const absl::StatusOr<transcript::ShrinkResult> shrunk =
        transcript::Shrink(runner_.AdaptedTextOf(scenario), play_options);
    if (!shrunk.ok()) return;
    scenario.text = shrunk->text;
    TryScenario(scenario);
  }

  void TryFailingScenarios(std::vector<Scenario> scenarios) {
    while (!IsDone() && !scenarios.empty()) {
      std::set<std::string> played_texts;
      for (const PlayedScenario& played_scenario :
           runner_.Play(scenarios, ScenarioRunner::StopWhen::kViolation)) {
        played_texts.insert(played_scenario.scenario.text);
        if (!played_scenario.outcome.trial_result.violations.empty() && !IsDone()) {
          TryScenario(played_scenario.scenario);
        }
      }
      std::erase_if(scenarios,
                    [&](const Scenario& scenario) { return played_texts.contains(scenario.text); });
    }
  }

 private:
  ScenarioRunner& runner_;
  std::optional<RegressionTest> best_test_;
  bool is_best_test_long_ = false;
};

}  // namespace

std::optional<RegressionTest> FindRegressionTest(const workload::TrialResult& failed_trial,
                                                 const Scenario* origin,
                                                 std::vector<Scenario> other_scenarios,
                                                 ScenarioRunner* runner) {
  RegressionTestSearch search(runner);
  // What has already failed goes first, because the other scenarios can use up the time.
  if (origin != nullptr) {
    search.TryScenario(*origin, /*even_if_long=*/true);
    if (!search.best_test()) search.TryShrunk(*origin);
  } else {
    for (const bool adds_write_burst : {false, true}) {
      const std::string text =
          search.IsDone() ? "" : MakeReproTranscript(failed_trial, adds_write_burst);
      if (!text.empty()) search.TryShrunk({"", text, failed_trial.workload});
    }
  }
  search.TryFailingScenarios(std::move(other_scenarios));
  return search.best_test();
}

}  // namespace tidemark::run
