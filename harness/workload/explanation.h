// Says in plain words which answers were wrong. All texts are safe to print.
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
  // Of a broken guarantee: its name, and the numbers of the calls that show it, the wrong one
  // first.
  std::string guarantee;
  std::vector<size_t> calls;
  // The lines of `details` that explain the headline, not indented. May be empty.
  std::string cause;
  // One sentence that says which answer was wrong. It is more specific than `headline` if that
  // gives only the kind of violation. Otherwise the two are equal.
  std::string sentence = {};
};

// The result must have a violation.
Explanation Explain(const Result& result);

// Returns whether the node was cut off, and acknowledged the write all the same.
bool AcknowledgedAlone(const Result& result, const Call& write);

std::string Indented(std::string_view lines);
// Returns indented lines with the request and its reply.
std::string Exchange(std::string_view label, const Call& call);

}  // namespace tidemark::workload

#endif  // TIDEMARK_HARNESS_WORKLOAD_EXPLANATION_H_
