#include "verification/explore/report.h"

#include <sys/resource.h>

#include "common/base/concat.h"

namespace tidemark::explore {
namespace {

const char* TextOf(Report::StopReason stop_reason) {
  switch (stop_reason) {
    case Report::StopReason::kComplete:
      return "no violation in any execution of any length";
    case Report::StopReason::kDepth:
      return "no violation in any execution up to this depth";
    case Report::StopReason::kLimit:
      return "no violation up to this depth; a limit ended the search before the next one was "
             "complete";
    case Report::StopReason::kViolation:
      return "VIOLATION";
  }
  return "";
}

int64_t PeakMebibytes() {
  rusage usage = {};
  getrusage(RUSAGE_SELF, &usage);
  return usage.ru_maxrss / 1024;
}

}  // namespace

std::string FormatNumberedSteps(const std::vector<std::string>& path) {
  std::string text;
  for (size_t i = 0; i < path.size(); ++i) {
    ConcatTo(&text, i < 9 ? "  " : " ", i + 1, ". ", path[i], "\n");
  }
  return text;
}

std::string TextOf(const Report& report) {
  const auto milliseconds = static_cast<int64_t>(report.seconds * 1000);
  const auto states_per_second =
      static_cast<int64_t>(static_cast<double>(report.states) / report.seconds);
  std::string text = Concat(report.states, " states, ", report.transitions, " transitions, depth ",
                            report.depth, "\n");
  ConcatTo(&text, "consisting of ", report.distinct_nodes, " node states and ",
           report.distinct_messages, " messages, found in ", report.core_steps,
           " steps of the core\n");
  ConcatTo(&text, milliseconds, " ms, ", states_per_second, " states/s, peak memory ",
           PeakMebibytes(), " MiB\n", TextOf(report.stop_reason), "\n");
  if (report.violation) {
    ConcatTo(&text, report.violation->check, ": ", report.violation->text, "\n",
             FormatNumberedSteps(report.violation_path));
  }
  return text;
}

}  // namespace tidemark::explore
