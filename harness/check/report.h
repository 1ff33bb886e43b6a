// Runs all checks that apply to a history.
#ifndef TIDEMARK_HARNESS_CHECK_REPORT_H_
#define TIDEMARK_HARNESS_CHECK_REPORT_H_

#include <cstdint>
#include <string_view>
#include <vector>

#include "harness/check/history.h"
#include "harness/check/violation.h"

namespace tidemark::check {

struct CheckOptions {
  bool indexes = true;          // run CheckSessionIndexes
  bool values = true;           // run CheckSessionValues and CheckTransactions
  bool lists = true;            // run CheckLists
  bool witness = true;          // run CheckWitness
  bool search = true;           // run SearchOrder
  bool versions = true;         // run CheckVersions
  uint64_t steps = 10'000'000;  // the maximum number of steps for SearchOrder
};

// Returns the violations in the history. A check that could not finish appears as "unknown". If
// `ran` is not null, appends the names of the checks that ran.
//
// Session guarantees are reported only if some operation relies on them, such as a ryw_read or one
// with a `need`. CheckWitness needs the log indexes of updates. SearchOrder runs only if
// CheckWitness did not run or returned "unknown", and no violation has been reported yet.
std::vector<Violation> CheckHistory(const History& history, const CheckOptions& options,
                                    std::vector<std::string_view>* ran = nullptr);

// Removes duplicates, since several checks may find the same fault. For each guarantee and
// offending operation, keeps the violation that mentions the most operations. Merges the "and N
// more" counts.
std::vector<Violation> WithoutRepeats(const std::vector<Violation>& violations);

}  // namespace tidemark::check

#endif  // TIDEMARK_HARNESS_CHECK_REPORT_H_
