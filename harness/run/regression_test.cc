#include "harness/run/regression_test.h"

#include <algorithm>
#include <chrono>
#include <set>
#include <utility>

#include "common/base/concat.h"
#include "harness/run/repro_transcript.h"
#include "harness/transcript/lines.h"
#include "harness/transcript/update/shrink.h"
#include "harness/workload/explanation.h"

namespace tidemark::run {
namespace {

constexpr size_t kMaxTestLines = 30;

bool IsLong(const Scenario& scenario, const ScenarioRunner& runner) {
  return transcript::SplitLines(runner.TextOf(scenario)).size() >= kMaxTestLines;
}

class TestSearch {
 public:
  explicit TestSearch(ScenarioRunner* runner) : runner_(*runner) {
    runner_.LimitTo(Duration::Millis(60'000));
  }

  bool Done() const { return runner_.OutOfTime() || (best_ && best_->failures == best_->replays); }
  const std::optional<RegressionTest>& best() const { return best_; }

  // Replays the scenario a few times, and keeps it if it fails at least as often as the best so
  // far. Skips a long scenario, unless `even_if_long`.
  void Try(const Scenario& scenario, bool even_if_long = false) {
    if (!even_if_long && IsLong(scenario, runner_)) return;
    const std::vector<Scenario> copies(std::clamp<size_t>(runner_.jobs(), 2, 6), scenario);
    RegressionTest test;
    for (const PlayedScenario& played :
         runner_.Play(copies, ScenarioRunner::Until::kAllHaveEnded)) {
      ++test.replays;
      if (played.outcome.result.violations.empty() || ++test.failures > 1) continue;
      const workload::Explanation explanation = Explain(played.outcome.result);
      const std::string note = Concat("What went wrong in one replay: ", explanation.headline,
                                      explanation.cause.empty() ? "" : " ", explanation.cause);
      test.text = Concat(R"({"note": )", json::Json::String(note).Spaced(), "}\n",
                         runner_.TextOf(scenario));
    }
    if (test.failures > 0 && (!best_ || test.failures >= best_->failures)) best_ = std::move(test);
  }

  void TryShrunk(Scenario scenario) {
    Try(scenario);
    transcript::PlayOptions play = runner_.NewPlayOptions();
    const auto end = std::chrono::steady_clock::now() + std::chrono::seconds(15);
    play.cancelled = [&] { return runner_.OutOfTime() || std::chrono::steady_clock::now() > end; };
    const absl::StatusOr<transcript::Shrunk> shrunk =
        transcript::Shrink(runner_.TextOf(scenario), play);
    if (!shrunk.ok()) return;
    scenario.text = shrunk->text;
    Try(scenario);
  }

  void TryThoseThatFail(std::vector<Scenario> scenarios) {
    while (!Done() && !scenarios.empty()) {
      std::set<std::string> texts;
      for (const PlayedScenario& played :
           runner_.Play(scenarios, ScenarioRunner::Until::kViolation)) {
        texts.insert(played.scenario.text);
        if (!played.outcome.result.violations.empty() && !Done()) Try(played.scenario);
      }
      std::erase_if(scenarios, [&](const Scenario& one) { return texts.contains(one.text); });
    }
  }

 private:
  ScenarioRunner& runner_;
  std::optional<RegressionTest> best_;
};

}  // namespace

std::optional<RegressionTest> FindRegressionTest(const workload::Result& failed,
                                                 const Scenario* origin,
                                                 std::vector<Scenario> others,
                                                 ScenarioRunner* runner) {
  TestSearch search(runner);
  if (origin != nullptr) search.Try(*origin);
  search.TryThoseThatFail(std::move(others));
  // If no short test fails, accept a scenario that exceeds the line limit.
  if (origin != nullptr && !search.best() && IsLong(*origin, *runner))
    search.Try(*origin, /*even_if_long=*/true);
  if (origin != nullptr && !search.best()) search.TryShrunk(*origin);
  for (const bool other_writes : {false, true}) {
    const std::string text =
        origin != nullptr || search.Done() ? "" : Reenact(failed, other_writes);
    if (!text.empty()) search.TryShrunk({"", text, failed.workload});
  }
  return search.best();
}

}  // namespace tidemark::run
