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
  bool indexes = true;          // CheckSessionIndexes
  bool values = true;           // CheckSessionValues, and each transaction on its own
  bool lists = true;            // CheckLists
  bool witness = true;          // CheckWitness
  bool search = true;           // SearchOrder
  bool versions = true;         // CheckVersions
  uint64_t steps = 10'000'000;  // the limit for the search
};

// Returns the violations in the history; empty if there are none. A check that could not be
// finished appears as "unknown". If `ran` is not null, the names of the checks that were made are
// added to it.
//
// If no operation asked for a state by its index (there is no ryw_read and no `need`), nothing was
// promised to sessions, so those guarantees are not checked. The witness needs the indexes of
// updates. The search is only made if there is no witness or its result is "unknown": if the
// witness has found an order, there is nothing left to search for. Nor is it made if a violation is
// known already.
std::vector<Violation> CheckHistory(const History& history, const CheckOptions& options,
                                    std::vector<std::string_view>* ran = nullptr);

// Several checks may find the same fault. Keeps one violation for each guarantee and wrong
// operation, namely the one that names the most operations, and counts each omitted one once.
std::vector<Violation> WithoutRepeats(const std::vector<Violation>& violations);

}  // namespace tidemark::check

#endif  // TIDEMARK_HARNESS_CHECK_REPORT_H_
