// Draws runs with characters, for terminals and logs.
#ifndef TIDEMARK_HARNESS_REPORT_TEXT_H_
#define TIDEMARK_HARNESS_REPORT_TEXT_H_

#include <cstddef>
#include <string>
#include <vector>

#include "harness/report/run.h"

namespace tidemark::report {

// Draws each event on a line, with a column for each node and one for all clients. A run without
// messages is drawn as time lines.
std::string Text(const Run& run);

// Draws these operations, each on a line, with the time from left to right.
std::string TimeLines(const Run& run, const std::vector<size_t>& operations);

// Returns the operations that the problem names, and those on the same keys that happened at the
// same time, ordered by time; at most `max`.
std::vector<size_t> Involved(const Run& run, const Problem& problem, size_t max);

}  // namespace tidemark::report

#endif  // TIDEMARK_HARNESS_REPORT_TEXT_H_
