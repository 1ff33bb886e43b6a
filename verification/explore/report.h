// The result of an exploration, and its description.
#ifndef TIDEMARK_VERIFICATION_EXPLORE_REPORT_H_
#define TIDEMARK_VERIFICATION_EXPLORE_REPORT_H_

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "harness/check/violation.h"

namespace tidemark::explore {

struct Report {
  enum class StopReason {
    kComplete,   // nothing more can be reached: all executions were followed to their end
    kDepth,      // all executions were followed for as many steps as was asked for
    kLimit,      // the limit on states or on time was reached
    kViolation,  // a violation was found, by a shortest path
  };
  StopReason stop_reason = StopReason::kComplete;
  int depth = 0;  // every execution was followed for this many steps
  uint64_t states = 0;
  uint64_t transitions = 0;
  double seconds = 0;
  // How many different parts the worlds consisted of, and how often the core was run.
  uint64_t distinct_nodes = 0;
  uint64_t distinct_messages = 0;
  uint64_t core_steps = 0;
  std::optional<check::Violation> violation;
  std::vector<std::string> violation_path;  // to the violation, one line a step
};

// Returns the steps of a path as numbered lines.
std::string FormatNumberedSteps(const std::vector<std::string>& path);

// Returns some lines for the user, which include this process's peak memory.
std::string TextOf(const Report& report);

}  // namespace tidemark::explore

#endif  // TIDEMARK_VERIFICATION_EXPLORE_REPORT_H_
