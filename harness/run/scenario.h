// A scenario is a checked transcript with directed faults. It is written for three nodes with
// string keys, and is adapted to the node under test.
#ifndef TIDEMARK_HARNESS_RUN_SCENARIO_H_
#define TIDEMARK_HARNESS_RUN_SCENARIO_H_

#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "harness/run/client_pool.h"
#include "harness/run/options.h"
#include "harness/transcript/script/script.h"

namespace tidemark::run {

inline constexpr std::string_view kNeedsLinKv = "it is only for lin-kv";

// All but `text` are safe to print.
struct Scenario {
  std::string name;  // that of a user's scenario is its path
  std::string text;
  Workload workload = Workload::kRyw;  // one for ryw serves lin-kv too
  std::string title = {};
  std::string rule = {};       // the sentence that says which rule it tests; may be empty
  std::string left_out = {};   // why the options do not allow it; empty if they do
  std::string arguments = {};  // of `harness run`, to play it alone
  bool built_in = false;
  std::vector<std::string> warnings = {};  // about its text
};

// Returns the built-in scenarios and the user's own, or those of Options::only. Prints warnings.
absl::StatusOr<std::vector<Scenario>> LoadScenarios(const Options& options);

// Returns a warning about a scenario in the form of Outcome::warnings.
std::string ScenarioWarning(const std::string& name, const transcript::Warning& warning);

// Returns a line for each built-in scenario, with its name and its title.
std::string ScenarioList();
// Returns a built-in scenario as it is written. Errors: NotFound.
absl::StatusOr<std::string_view> ScenarioText(const std::string& name);

// Returns the transcript with the requests of this workload and dialect, and with the latency of
// the options. With `new_keys`, no earlier cluster has used its keys.
std::string Adapted(const std::string& text, Workload workload, const Dialect& dialect,
                    const Options& options, bool new_keys);

}  // namespace tidemark::run

#endif  // TIDEMARK_HARNESS_RUN_SCENARIO_H_
