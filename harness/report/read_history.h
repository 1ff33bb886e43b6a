// Turns histories of clients (docs/histories.md) into runs.
#ifndef TIDEMARK_HARNESS_REPORT_READ_HISTORY_H_
#define TIDEMARK_HARNESS_REPORT_READ_HISTORY_H_

#include <vector>

#include "harness/check/history.h"
#include "harness/check/violation.h"
#include "harness/report/run.h"

namespace tidemark::report {

// Of the times in a history, which does not name it. docs/histories.md says how it is guessed.
enum class TimeUnit { kGuessed, kNanos, kMicros, kMillis };

// Operation i of the history becomes operation i of the run. `violations` are the checkers' about
// this history. `has_times` is false if the history only has an order.
Run FromHistory(const check::History& history, const std::vector<check::Violation>& violations,
                bool has_times, TimeUnit unit = TimeUnit::kGuessed);

}  // namespace tidemark::report

#endif  // TIDEMARK_HARNESS_REPORT_READ_HISTORY_H_
