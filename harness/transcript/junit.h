// Writes results as JUnit XML, which CI systems read.
#ifndef TIDEMARK_HARNESS_TRANSCRIPT_JUNIT_H_
#define TIDEMARK_HARNESS_TRANSCRIPT_JUNIT_H_

#include <string>
#include <string_view>
#include <vector>

#include "harness/transcript/replay.h"

namespace tidemark::transcript {

struct Result {
  std::string path;  // of the transcript
  Verdict verdict = Verdict::kPassed;
  std::string text;  // the report, which may have colours
  double ms = 0;
  bool skipped = false;  // of one that has not failed; `text` says why
};

// Returns a file with a test case for each result. Its class is the folder, its name the file's. A
// mismatch is a failure; what could not be read or run is an error.
std::string JunitXml(const std::vector<Result>& results, std::string_view suite = "harness replay");

}  // namespace tidemark::transcript

#endif  // TIDEMARK_HARNESS_TRANSCRIPT_JUNIT_H_
