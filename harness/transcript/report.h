// Describes a mismatch to the user.
#ifndef TIDEMARK_HARNESS_TRANSCRIPT_REPORT_H_
#define TIDEMARK_HARNESS_TRANSCRIPT_REPORT_H_

#include <string>
#include <string_view>
#include <vector>

#include "harness/transcript/player.h"
#include "harness/transcript/script/script.h"

namespace tidemark::transcript {

inline constexpr int kMaxStderrLines = 10;  // lines of a node's stderr in a report

struct ReportOptions {
  std::string path;  // the transcript's path as the user gave it
  bool uses_colour = false;
};

// Returns a multi-line description of the mismatch. `stderr_text` is the stderr of the node
// involved.
std::string FormatMismatchReport(const Script& script, const Mismatch& mismatch,
                                 std::string_view stderr_text, const ReportOptions& options);

// Returns, for example, "n1 exited with status 3" if `actual` is an `exit` line, and otherwise "".
std::string DescribeExit(const json::Json& actual);

// Like DescribeExit, but also returns "" for an exit with status 0.
std::string DescribeCrash(const json::Json& actual);

// Returns one line for each message and directive.
std::string FormatTrace(const std::vector<TranscriptMessage>& messages);

}  // namespace tidemark::transcript

#endif  // TIDEMARK_HARNESS_TRANSCRIPT_REPORT_H_
