// Describes a mismatch to the user.
#ifndef TIDEMARK_HARNESS_TRANSCRIPT_REPORT_H_
#define TIDEMARK_HARNESS_TRANSCRIPT_REPORT_H_

#include <string>
#include <string_view>
#include <vector>

#include "harness/transcript/player.h"
#include "harness/transcript/script/script.h"

namespace tidemark::transcript {

inline constexpr int kStderrLines = 10;  // lines of a node's stderr in a report

struct ReportOptions {
  std::string path;  // the transcript's path as the user gave it
  bool colour = false;
};

// Returns a multi-line description of the mismatch. `log` is the stderr of the node involved.
std::string Report(const Script& script, const Mismatch& mismatch, std::string_view log,
                   const ReportOptions& options);

// Returns, for example, "n1 exited with status 3" if `actual` is an `exit` line, and otherwise "".
std::string HowItEnded(const json::Json& actual);

// Like HowItEnded, but also returns "" for an exit with status 0.
std::string HowItCrashed(const json::Json& actual);

// Returns the conversation, one line for each message and directive.
std::string TraceText(const std::vector<Exchange>& exchanges);

}  // namespace tidemark::transcript

#endif  // TIDEMARK_HARNESS_TRANSCRIPT_REPORT_H_
