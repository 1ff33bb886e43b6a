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

const cluster::Fault* FaultIn(const ScriptLine& line) {
  return std::get_if<cluster::Fault>(&line.step);
}

// Returns the numbers of the lines with an idle fault, and of the `resume` of an idle `pause`.
std::set<int> IdleLines(const Script& script, const std::vector<Warning>& warnings) {
  std::set<int> warned, idle;
  for (const Warning& warning : warnings) warned.insert(warning.line);
  std::set<std::string> unpaused;
  for (const ScriptLine& line : script.lines) {
    const cluster::Fault* const fault = FaultIn(line);
    // A restart always has an effect, even if its wipe draws a warning.
    if (fault == nullptr || std::holds_alternative<cluster::Restart>(*fault)) continue;
    const auto* const resume = std::get_if<cluster::Resume>(fault);
    if (resume != nullptr ? unpaused.erase(resume->node) == 0 : !warned.contains(line.number))
      continue;
    idle.insert(line.number);
    if (const auto* const pause = std::get_if<cluster::Pause>(fault)) unpaused.insert(pause->node);
  }
  return idle;
}

// In a session, a blank line and a note with the typed command stand above the command's faults.
// They go if all of these faults do.
std::string WithoutLines(const Script& script, std::set<int> removed) {
  const std::vector<ScriptLine>& lines = script.lines;
  for (size_t blank = 0; blank + 2 < lines.size(); ++blank) {
    if (!lines[blank].text.empty() || !std::holds_alternative<Silent>(lines[blank + 1].step))
      continue;
    size_t next = blank + 2;
    while (next < lines.size() && removed.contains(lines[next].number)) ++next;
    if (next > blank + 2 && (next == lines.size() || FaultIn(lines[next]) == nullptr))
      removed.insert({lines[blank].number, lines[blank + 1].number});
  }
  std::string text;
  for (const ScriptLine& line : lines) {
    if (!removed.contains(line.number)) ConcatTo(&text, line.text, "\n");
  }
  return text;
}

}  // namespace

std::string WithoutIdleFaults(std::string text, const PlayOptions& options) {
  // Removing a fault can leave another one idle, so this goes on until none is left.
  for (std::string shorter = text;;) {
    const absl::StatusOr<Script> script = ParseScript(shorter);
    if (!script.ok()) return text;
    if (shorter == text && std::ranges::none_of(script->lines, FaultIn)) return text;
    const PlaybackResult played = Play(*script, options);
    if (!played.run.ok() || played.mismatch) return text;
    text = std::move(shorter);
    std::set<int> idle = IdleLines(*script, played.warnings);
    if (idle.empty()) return text;
    shorter = WithoutLines(*script, std::move(idle));
  }
}

}  // namespace tidemark::transcript
