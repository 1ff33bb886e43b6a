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
constexpr std::string_view kEndOfHeading = "'s stderr:\n";

std::string StderrPath(const std::string& node, const std::string& scratch) {
  return Concat(scratch, "/", node, ".stderr");
}

bool BeginsException(std::string_view line) {
  constexpr std::string_view kPhrases[] = {
      "Exception in thread",            // Python and the JVM
      "Exception in callback",          // asyncio
      "exception was never retrieved",  // asyncio
      "terminated with exception",      // Ruby
      " panicked at ",                  // Rust
  };
  return std::ranges::any_of(kPhrases,
                             [line](auto phrase) { return line.find(phrase) != line.npos; });
}

// Returns the first stack trace in the file. Traces are indented, but the message and other
// threads' logs may add a few unindented lines.
std::vector<std::string> FirstException(const std::string& path) {
  constexpr int kMaxUnindented = 5;
  constexpr size_t kMaxLineBytes = 300;
  std::vector<std::string> lines;
  std::ifstream file(path);
  int unindented = 0;
  for (std::string line; unindented < kMaxUnindented && std::getline(file, line);) {
    const bool begins = BeginsException(line);
    if (begins && !lines.empty()) break;
    if (line.empty() || (!begins && lines.empty())) continue;
    std::ranges::replace(line, '\t', ' ');
    unindented = begins || line.starts_with(' ') ? 0 : unindented + 1;
    lines.push_back(OneLine(line, kMaxLineBytes));
    // Shorten a long stack trace in the middle, because some languages print the cause first and
    // others last.
    if (std::ssize(lines) > kMaxStderrLines) *lines.erase(lines.begin() + 4) = "  …";
  }
  return lines;
}

}  // namespace

std::string EndOfStderr(const std::string& node, const std::string& scratch) {
  constexpr size_t kMaxBytes = 3000;
  const std::string tail = transcript::TailOf(StderrPath(node, scratch), kMaxStderrLines);
  if (tail.empty()) return "";
  return Concat("\nThe end of ", node, kEndOfHeading,
                ManyLines(tail.substr(tail.size() - std::min(tail.size(), kMaxBytes))));
}

std::string UncaughtException(const Outcome& outcome) {
  for (const std::string& node : outcome.result.names) {
    const std::vector<std::string> lines = FirstException(StderrPath(node, outcome.scratch));
    if (lines.empty()) continue;
    return Concat("An exception", outcome.scenario.empty() ? "" : " during ", outcome.scenario,
                  ", from ", node, kEndOfHeading, absl::StrJoin(lines, "\n"));
  }
  return "";
}

std::string StderrOfUntested(const Outcome& outcome) {
  if (outcome.trouble.find(kEndOfHeading) != std::string::npos) return "";
  std::string text = outcome.exception;
  std::set<std::string> tried;
  const auto& calls = outcome.result.calls;
  for (auto call = calls.rbegin(); call != calls.rend() && text.empty(); ++call) {
    if (!call->served && tried.insert(call->node).second)
      text = EndOfStderr(call->node, outcome.scratch).erase(0, 1);
  }
  return text;
}

}  // namespace tidemark::run
