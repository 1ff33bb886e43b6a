// Describes a mismatch to the user.
#ifndef TIDEMARK_HARNESS_TRANSCRIPT_REPORT_H_
#define TIDEMARK_HARNESS_TRANSCRIPT_REPORT_H_

#include <string>
#include <string_view>
#include <vector>

#include "harness/transcript/player.h"
#include "harness/transcript/script/script.h"

namespace tidemark::transcript {

struct ReportOptions {
  std::string path;            // the transcript's path as the user gave it
  std::string update_command;  // the command that rewrites the transcript
  bool colour = false;
  bool updated = false;  // this was an update
};

// Returns several lines, each with its newline. `stderr_tail`: the last lines of stderr of the node
// that the mismatch concerns.
std::string Report(const Script& script, const Mismatch& mismatch, std::string_view stderr_tail,
                   const ReportOptions& options);

// Returns, for example, "n1 exited with status 3" if `actual` is an `exit` line, and otherwise "".
std::string HowItEnded(const json::Json& actual);

// Returns the conversation, one line for each message and directive.
std::string TraceText(const std::vector<Exchange>& exchanges);

}  // namespace tidemark::transcript

#endif  // TIDEMARK_HARNESS_TRANSCRIPT_REPORT_H_
