// The transcripts embedded from the folder `scenarios`, in file name order.
#ifndef TIDEMARK_HARNESS_RUN_BUILT_IN_SCENARIOS_H_
#define TIDEMARK_HARNESS_RUN_BUILT_IN_SCENARIOS_H_

#include <string_view>
#include <vector>

namespace tidemark::run {

struct BuiltInScenario {
  std::string_view name;  // the file name without its number and extension
  std::string_view text;
};

std::vector<BuiltInScenario> BuiltInScenarios();

}  // namespace tidemark::run

#endif  // TIDEMARK_HARNESS_RUN_BUILT_IN_SCENARIOS_H_
