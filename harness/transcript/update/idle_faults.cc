#include "harness/transcript/update/idle_faults.h"

#include <algorithm>
#include <set>
#include <utility>
#include <variant>
#include <vector>

#include "cluster/fault.h"
#include "common/base/concat.h"

namespace tidemark::transcript {
namespace {

const cluster::Fault* FaultOfLine(const ScriptLine& line) {
  return std::get_if<cluster::Fault>(&line.step);
}

// Returns the numbers of the lines with an idle fault, and of the `resume` of an idle `pause`.
std::set<int> FindIdleFaultLines(const Script& script, const std::vector<Warning>& warnings) {
  std::set<int> warned_lines, idle_lines;
  for (const Warning& warning : warnings) warned_lines.insert(warning.line_number);
  std::set<std::string> idle_paused_nodes;
  for (const ScriptLine& line : script.lines) {
    const cluster::Fault* const fault = FaultOfLine(line);
    // A restart always has an effect, even if its wipe draws a warning.
    if (fault == nullptr || std::holds_alternative<cluster::Restart>(*fault)) continue;
    const auto* const resume = std::get_if<cluster::Resume>(fault);
    if (resume != nullptr ? idle_paused_nodes.erase(resume->node) == 0
                          : !warned_lines.contains(line.number)) {
      continue;
    }
    idle_lines.insert(line.number);
    if (const auto* const pause = std::get_if<cluster::Pause>(fault)) {
      idle_paused_nodes.insert(pause->node);
    }
  }
  return idle_lines;
}

// In a session, a blank line and a note with the typed command stand above the command's faults.
// They go if all of these faults do.
std::string WithoutLines(const Script& script, std::set<int> removed_lines) {
  const std::vector<ScriptLine>& lines = script.lines;
  for (size_t blank_index = 0; blank_index + 2 < lines.size(); ++blank_index) {
    if (!lines[blank_index].text.empty() ||
        !std::holds_alternative<NoOp>(lines[blank_index + 1].step)) {
      continue;
    }
    size_t next_kept = blank_index + 2;
    while (next_kept < lines.size() && removed_lines.contains(lines[next_kept].number)) ++next_kept;
    if (next_kept > blank_index + 2 &&
        (next_kept == lines.size() || FaultOfLine(lines[next_kept]) == nullptr)) {
      removed_lines.insert({lines[blank_index].number, lines[blank_index + 1].number});
    }
  }
  std::string text;
  for (const ScriptLine& line : lines) {
    if (!removed_lines.contains(line.number)) ConcatTo(&text, line.text, "\n");
  }
  return text;
}

}  // namespace

std::string WithoutIdleFaults(std::string text, const PlayOptions& options) {
  // Removing a fault can leave another one idle, so this goes on until none is left.
  for (std::string candidate_text = text;;) {
    const absl::StatusOr<Script> script = ParseScript(candidate_text);
    if (!script.ok()) return text;
    if (candidate_text == text && std::ranges::none_of(script->lines, FaultOfLine)) return text;
    const PlaybackResult playback_result = Play(*script, options);
    if (!playback_result.run_status.ok() || playback_result.mismatch) return text;
    text = std::move(candidate_text);
    std::set<int> idle_lines = FindIdleFaultLines(*script, playback_result.warnings);
    if (idle_lines.empty()) return text;
    candidate_text = WithoutLines(*script, std::move(idle_lines));
  }
}

}  // namespace tidemark::transcript
