// Loads transcript and history files for drawing.
#ifndef TIDEMARK_HARNESS_REPORT_READ_FILE_H_
#define TIDEMARK_HARNESS_REPORT_READ_FILE_H_

#include <string>

#include "absl/status/statusor.h"
#include "harness/report/read_history.h"
#include "harness/report/run.h"

namespace tidemark::report {

// Reads a transcript or a history file. A history is also checked for violations. Errors: the
// system's, if the file is unreadable; InvalidArgument, with the file name, if it is malformed or
// has nothing to draw.
absl::StatusOr<Run> ReadRun(const std::string& path, TimeUnit history_unit = TimeUnit::kGuessed);

}  // namespace tidemark::report

#endif  // TIDEMARK_HARNESS_REPORT_READ_FILE_H_
