#include <algorithm>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "common/base/concat.h"
#include "harness/check/report.h"
#include "harness/check/search.h"
#include "verification/simulation/simulation.h"

namespace tidemark::simulation {
namespace {

constexpr uint64_t kDeterminismCheckInterval = 100;

// A checker that could not finish reports a violation with this name.
bool IsInconclusive(const check::Violation& violation) { return violation.check == "unknown"; }

}  // namespace

void CheckClientHistory(const check::History& history, bool uses_search, uint64_t max_search_steps,
                        RunResult* result) {
  check::CheckOptions options;
  options.search_for_order = false;
  std::vector<check::Violation> violations = check::CheckHistory(history, options);
  // The search decides if the witness could not.
  if (uses_search || std::ranges::any_of(violations, IsInconclusive)) {
    std::optional<check::Violation> search_violation =
        check::SearchForOrder(history, max_search_steps);
    std::erase_if(violations, IsInconclusive);
    if (search_violation) violations.push_back(*std::move(search_violation));
  }
  const auto conclusive = std::ranges::find_if_not(violations, IsInconclusive);
  if (conclusive != violations.end()) {
    result->violation = std::move(*conclusive);
  } else if (!violations.empty()) {
    result->undecided_runs = 1;
  }
}

RunResult Simulate(const Settings& settings, ForkPolicy* fork_policy) {
  Simulation simulation(settings, nullptr, fork_policy);
  RunResult result = simulation.Run();
  if (!result.violation) {
    CheckClientHistory(simulation.history(), simulation.plan().runs_order_search,
                       check::CheckOptions().max_search_steps, &result);
  }
  if (result.violation || settings.seed % kDeterminismCheckInterval != 0) return result;
  Settings rerun_settings = settings;
  rerun_settings.reseeds = result.reseeds;
  const RunResult rerun_result = Simulation(rerun_settings).Run();
  if (rerun_result.trace_hash != result.trace_hash) {
    result.violation = check::Violation{
        "determinism",
        absl::StrCat("two runs of seed ", settings.seed, " differ: their trace hashes are ",
                     absl::Hex(result.trace_hash), " and ", absl::Hex(rerun_result.trace_hash))};
  }
  return result;
}

}  // namespace tidemark::simulation
