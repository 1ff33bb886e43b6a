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

namespace tidemark::run {

struct Scenario {
  std::string title;  // safe to print
  std::string text;
  Workload workload = Workload::kRyw;  // one for ryw serves lin-kv too
};

// Returns the built-in scenarios that the options allow, and the user's own.
absl::StatusOr<std::vector<Scenario>> LoadScenarios(const Options& options);

// Returns the transcript with the requests of this workload and dialect, and with the latency of
// the options. With `new_keys`, no earlier cluster has used its keys.
std::string Adapted(const std::string& text, Workload workload, const Dialect& dialect,
                    const Options& options, bool new_keys);

}  // namespace tidemark::run

#endif  // TIDEMARK_HARNESS_RUN_SCENARIO_H_
