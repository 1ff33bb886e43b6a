// Describes a mismatch to the user.
#ifndef TIDEMARK_HARNESS_TRANSCRIPT_REPORT_H_
#define TIDEMARK_HARNESS_TRANSCRIPT_REPORT_H_

#include <string>
#include <string_view>
#include <vector>

#include "harness/transcript/player.h"
#include "harness/transcript/script/script.h"

namespace tidemark::transcript {

inline constexpr int kStderrLines = 10;  // how many a report shows

struct ReportOptions {
  std::string path;  // the transcript's path as the user gave it
  bool colour = false;
};

// Returns several lines, each with its newline. `log` is the stderr of the node that the mismatch
// concerns.
std::string Report(const Script& script, const Mismatch& mismatch, std::string_view log,
                   const ReportOptions& options);

// Returns, for example, "n1 exited with status 3" if `actual` is an `exit` line, and otherwise "".
std::string HowItEnded(const json::Json& actual);

// The same, but "" also for an exit with the status 0.
std::string HowItCrashed(const json::Json& actual);

// Returns the conversation, one line for each message and directive.
std::string TraceText(const std::vector<Exchange>& exchanges);

}  // namespace tidemark::transcript

#endif  // TIDEMARK_HARNESS_TRANSCRIPT_REPORT_H_
