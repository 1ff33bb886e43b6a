// Reads the files that can be drawn.
#ifndef TIDEMARK_HARNESS_REPORT_READ_FILE_H_
#define TIDEMARK_HARNESS_REPORT_READ_FILE_H_

#include <string>

#include "absl/status/statusor.h"
#include "harness/report/read_history.h"
#include "harness/report/run.h"

namespace tidemark::report {

// Reads a transcript, or a history, which it also checks. A history is what harness check reads.
// Errors: NotFound; InvalidArgument, which
// names the file and the place in it.
absl::StatusOr<Run> ReadRun(const std::string& path, TimeUnit of_history = TimeUnit::kGuessed);

}  // namespace tidemark::report

#endif  // TIDEMARK_HARNESS_REPORT_READ_FILE_H_
