// Says in plain words what a trial has shown.
#ifndef TIDEMARK_HARNESS_RUN_VERDICT_H_
#define TIDEMARK_HARNESS_RUN_VERDICT_H_

#include <cstddef>
#include <string>
#include <vector>

#include "harness/run/options.h"
#include "harness/run/trial.h"

namespace tidemark::run {

// Its texts are safe to print.
struct Verdict {
  Status status = Status::kNoVerdict;
  std::string headline;
  std::string details;  // indented lines
  // Of a broken guarantee: its name, and the numbers of the calls that show it, the wrong one
  // first.
  std::string guarantee;
  std::vector<size_t> calls;
  // The lines of `details` that explain the headline, not indented. May be empty.
  std::string cause;
};

// The trial must be finished.
Verdict VerdictOn(const Trial& trial);

}  // namespace tidemark::run

#endif  // TIDEMARK_HARNESS_RUN_VERDICT_H_
