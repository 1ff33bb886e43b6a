// Reads what `harness replay` prints about a transcript that fails.
#ifndef TIDEMARK_HARNESS_REPORT_MISMATCH_H_
#define TIDEMARK_HARNESS_REPORT_MISMATCH_H_

#include <string_view>
#include <vector>

#include "harness/report/run.h"

namespace tidemark::report {

// Returns the lines that compare the expected message with the actual one. The report may mark
// what differs with colours or with lines of "^".
std::vector<DiffLine> DiffIn(std::string_view report);

}  // namespace tidemark::report

#endif  // TIDEMARK_HARNESS_REPORT_MISMATCH_H_
