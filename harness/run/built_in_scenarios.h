// The transcripts of the folder `scenarios`, in the order of their names.
#ifndef TIDEMARK_HARNESS_RUN_BUILT_IN_SCENARIOS_H_
#define TIDEMARK_HARNESS_RUN_BUILT_IN_SCENARIOS_H_

#include <string_view>
#include <vector>

namespace tidemark::run {

struct BuiltInScenario {
  std::string_view name;  // of the file, without its number and its ending
  std::string_view text;
};

std::vector<BuiltInScenario> BuiltInScenarios();

}  // namespace tidemark::run

#endif  // TIDEMARK_HARNESS_RUN_BUILT_IN_SCENARIOS_H_
