// Writes results as JUnit XML, which CI systems read.
#ifndef TIDEMARK_HARNESS_TRANSCRIPT_JUNIT_H_
#define TIDEMARK_HARNESS_TRANSCRIPT_JUNIT_H_

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "harness/transcript/replay.h"

namespace tidemark::transcript {

struct TestCaseResult {
  std::string path;  // the transcript's path
  ReplayVerdict verdict = ReplayVerdict::kPassed;
  std::string report_text;  // may have colours
  double elapsed_ms = 0;
  bool is_skipped = false;   // if true, `report_text` says why the test was skipped
  size_t warning_count = 0;  // number of warnings, including any that `report_text` omits
};

// Returns a JUnit report with one test case per result. A case's class is the transcript's folder,
// and its name is the transcript's file name without the extension, made unique if necessary. A
// mismatch is reported as a failure. A transcript that could not be read or run is reported as an
// error.
std::string JunitXml(const std::vector<TestCaseResult>& results,
                     std::string_view suite = "harness replay");

// Call before the tests begin. Writes a placeholder report with a single error to `path`. If the
// tests never finish, CI then sees that error instead of an earlier run's report. Writes nothing if
// `path` is empty, or is a stream such as a pipe, which could not be overwritten later. Returns an
// error if the file cannot be written.
absl::Status WritePlaceholderJunit(const std::string& path, std::string_view suite);

// Call if a command cannot start. If `path` holds an earlier JUnit report, replaces it with a
// report of the error `reason`. Any other file is left alone, because it may be an input of the
// command.
void ReplaceOldJunit(const std::string& path, std::string_view suite, std::string_view reason);

}  // namespace tidemark::transcript

#endif  // TIDEMARK_HARNESS_TRANSCRIPT_JUNIT_H_
