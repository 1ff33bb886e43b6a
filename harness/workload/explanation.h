// Explains to the user which replies were wrong. All strings are sanitized for printing.
#ifndef TIDEMARK_HARNESS_WORKLOAD_EXPLANATION_H_
#define TIDEMARK_HARNESS_WORKLOAD_EXPLANATION_H_

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

#include "harness/workload/trial.h"

namespace tidemark::workload {

struct Explanation {
  std::string headline;
  std::string details;  // indented lines
  // The name of the violated guarantee, if any. `call_indexes` lists the calls that show the
  // violation, the wrong one first.
  std::string guarantee;
  std::vector<size_t> call_indexes;
  // The lines of `details` that explain the headline, not indented. May be empty.
  std::string cause_text;
  // One sentence that says which answer was wrong. Equals `headline`, unless that names only the
  // kind of violation.
  std::string summary = {};
};

// Explains the most informative violation in `result`.
// REQUIRES: `result` has a violation.
Explanation Explain(const TrialResult& result);

// Returns whether a node acknowledged `write` while it was cut off from the others.
bool WasAcknowledgedWhileCutOff(const TrialResult& result, const Call& write);

std::string IndentLines(std::string_view lines);
// Returns indented lines with the request and its reply.
std::string FormatExchange(std::string_view label, const Call& call);

}  // namespace tidemark::workload

#endif  // TIDEMARK_HARNESS_WORKLOAD_EXPLANATION_H_
