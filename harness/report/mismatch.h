// Parses the output of `harness replay` for a failing transcript.
#ifndef TIDEMARK_HARNESS_REPORT_MISMATCH_H_
#define TIDEMARK_HARNESS_REPORT_MISMATCH_H_

#include <string_view>
#include <vector>

#include "harness/report/run.h"

namespace tidemark::report {

// Extracts the lines of `report` that compare the expected and actual messages. Differences may be
// highlighted by ANSI colours or by lines of "^".
std::vector<DiffLine> ParseDiffLines(std::string_view report);

}  // namespace tidemark::report

#endif  // TIDEMARK_HARNESS_REPORT_MISMATCH_H_
