// Renders runs as plain text, for terminals and logs.
#ifndef TIDEMARK_HARNESS_REPORT_TEXT_H_
#define TIDEMARK_HARNESS_REPORT_TEXT_H_

#include <cstddef>
#include <string>
#include <vector>

#include "harness/report/run.h"

namespace tidemark::report {

// Renders one line per event, with a column for each node and one for all clients. A run without
// events is rendered with RenderOperationBars.
std::string RenderText(const Run& run);

// Draws these operations, each on a line, with the time from left to right.
std::string RenderOperationBars(const Run& run, const std::vector<size_t>& operations);

// Returns the problem's operations, plus concurrent operations on the same keys up to a total of
// `max_count`, in time order.
std::vector<size_t> FindRelatedOperations(const Run& run, const Problem& problem, size_t max_count);

}  // namespace tidemark::report

#endif  // TIDEMARK_HARNESS_REPORT_TEXT_H_
