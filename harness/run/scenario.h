// A scenario is a transcript with scripted faults, whose replies are checked for consistency.
// Built-in ones are written for three nodes and string keys, and adapted to the node under test.
#ifndef TIDEMARK_HARNESS_RUN_SCENARIO_H_
#define TIDEMARK_HARNESS_RUN_SCENARIO_H_

#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "harness/run/client_pool.h"
#include "harness/run/options.h"
#include "harness/run/outcome.h"
#include "harness/transcript/script/script.h"

namespace tidemark::run {

inline constexpr std::string_view kOnlyForLinKvReason = "it is only for lin-kv";

// One scenario to play. All its strings except `text` are sanitized for printing.
struct Scenario {
  std::string name;  // for a user's scenario, its path
  std::string text;
  Workload workload = Workload::kRyw;  // a ryw scenario is also played for lin-kv
  std::string title = {};
  std::string rule = {};              // a sentence stating the rule under test; may be empty
  std::string exclusion_reason = {};  // why the options exclude the scenario; empty if they do not
  std::string rerun_arguments = {};   // the `harness run` arguments that play only this scenario
  bool is_built_in = false;
  std::vector<Warning> warnings = {};  // warnings from parsing `text`
};

// Returns the built-in scenarios and the user's own, or those of RunOptions::only_scenarios. Prints
// warnings.
absl::StatusOr<std::vector<Scenario>> LoadScenarios(const RunOptions& options);

// Returns a transcript's warning as one about the scenario `name`.
Warning ScenarioWarning(const std::string& name, const transcript::Warning& warning);

// Returns a line for each built-in scenario, with its name and its title.
std::string FormatScenarioList();
// Returns a built-in scenario as it is written. Errors: NotFound.
absl::StatusOr<std::string_view> ScenarioText(const std::string& name);

// Returns the transcript `text`, rewritten for the workload, the node's supported features and the
// latency option. With `uses_new_keys`, it uses keys and msg_ids that earlier clusters did not.
std::string AdaptScenario(const std::string& text, Workload workload, const NodeFeatures& features,
                          const RunOptions& options, bool uses_new_keys);

}  // namespace tidemark::run

#endif  // TIDEMARK_HARNESS_RUN_SCENARIO_H_
