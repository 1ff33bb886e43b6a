#include "harness/run/node_stderr.h"

#include <algorithm>
#include <fstream>
#include <set>
#include <string_view>
#include <vector>

#include "absl/strings/str_join.h"
#include "common/base/concat.h"
#include "common/text/one_line.h"
#include "harness/transcript/files.h"

namespace tidemark::run {
namespace {

constexpr int kMaxStderrLines = 15;  // the verdict must fit on the same screen
constexpr std::string_view kHeadingSuffix = "'s stderr:\n";

std::string StderrPath(const std::string& node, const std::string& scratch_dir) {
  return Concat(scratch_dir, "/", node, ".stderr");
}

bool BeginsException(std::string_view line) {
  constexpr std::string_view kExceptionPhrases[] = {
      "Exception in thread",            // Python and the JVM
      "Exception in callback",          // asyncio
      "exception was never retrieved",  // asyncio
      "terminated with exception",      // Ruby
      " panicked at ",                  // Rust
  };
  return std::ranges::any_of(kExceptionPhrases,
                             [line](auto phrase) { return line.contains(phrase); });
}

// Returns the first stack trace in the file. Traces are indented, but the message and other
// threads' logs may add a few unindented lines.
std::vector<std::string> ReadFirstException(const std::string& path) {
  constexpr int kMaxUnindentedLines = 5;
  constexpr size_t kMaxLineBytes = 300;
  std::vector<std::string> lines;
  std::ifstream file(path);
  int unindented_count = 0;
  for (std::string line; unindented_count < kMaxUnindentedLines && std::getline(file, line);) {
    const bool begins_exception = BeginsException(line);
    if (begins_exception && !lines.empty()) break;
    if (line.empty() || (!begins_exception && lines.empty())) continue;
    std::ranges::replace(line, '\t', ' ');
    unindented_count = begins_exception || line.starts_with(' ') ? 0 : unindented_count + 1;
    lines.push_back(OneLine(line, kMaxLineBytes));
    // Shorten a long stack trace in the middle, because some languages print the cause first and
    // others last.
    if (std::ssize(lines) > kMaxStderrLines) *lines.erase(lines.begin() + 4) = "  …";
  }
  return lines;
}

}  // namespace

std::string FormatStderrTail(const std::string& node, const std::string& scratch_dir) {
  constexpr size_t kMaxBytes = 3000;
  const std::string tail =
      transcript::ReadLastLines(StderrPath(node, scratch_dir), kMaxStderrLines);
  if (tail.empty()) return "";
  return Concat("\nThe end of ", node, kHeadingSuffix,
                ManyLines(tail.substr(tail.size() - std::min(tail.size(), kMaxBytes))));
}

std::string FindUncaughtException(const ClusterOutcome& outcome) {
  for (const std::string& node : outcome.trial_result.node_names) {
    const std::vector<std::string> lines =
        ReadFirstException(StderrPath(node, outcome.scratch_dir));
    if (lines.empty()) continue;
    return Concat("An exception", outcome.scenario_name.empty() ? "" : " during ",
                  outcome.scenario_name, ", from ", node, kHeadingSuffix,
                  absl::StrJoin(lines, "\n"));
  }
  return "";
}

std::string StderrForSetupError(const ClusterOutcome& outcome) {
  if (outcome.setup_error.contains(kHeadingSuffix)) return "";
  std::string text = outcome.uncaught_exception;
  std::set<std::string> tried_nodes;
  const auto& calls = outcome.trial_result.calls;
  for (auto call = calls.rbegin(); call != calls.rend() && text.empty(); ++call) {
    if (!call->was_served && tried_nodes.insert(call->node).second) {
      text = FormatStderrTail(call->node, outcome.scratch_dir).erase(0, 1);
    }
  }
  return text;
}

}  // namespace tidemark::run
