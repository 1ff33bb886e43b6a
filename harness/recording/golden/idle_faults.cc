#include "harness/recording/golden/idle_faults.h"

#include <set>
#include <string>
#include <utility>
#include <variant>

#include "cluster/fault.h"
#include "common/base/concat.h"
#include "harness/transcript/script/script.h"

namespace tidemark::recording {

GoldenTranscript WithoutIdleFaults(GoldenTranscript golden,
                                   const std::vector<transcript::Warning>& warnings) {
  if (warnings.empty()) return golden;
  std::set<int> warned_lines;
  for (const transcript::Warning& warning : warnings) warned_lines.insert(warning.line_number);
  const transcript::Script script = *transcript::ParseScript(std::exchange(golden.text, ""));
  int removed_count = 0;
  bool has_cut_links = false;
  for (const transcript::ScriptLine& line : script.lines) {
    const auto* const fault = std::get_if<cluster::Fault>(&line.step);
    // A restart always has an effect, even if its wipe draws a warning.
    const bool is_idle = fault != nullptr && warned_lines.contains(line.number) &&
                         !std::holds_alternative<cluster::Restart>(*fault);
    const bool is_partition = std::get_if<cluster::Partition>(fault) != nullptr;
    removed_count += is_idle ? 1 : 0;
    // Replace a removed partition with a `heal`, because a new partition also ends the previous
    // one.
    if (std::get_if<cluster::Heal>(fault) != nullptr || (is_idle && is_partition)) {
      if (std::exchange(has_cut_links, false)) {
        ConcatTo(&golden.text, FormatFault(cluster::Heal{}), "\n");
      }
    } else if (!is_idle) {
      has_cut_links |= is_partition || std::get_if<cluster::Drop>(fault) != nullptr;
      ConcatTo(&golden.text, line.text, "\n");
    }
  }
  if (removed_count > 0) {
    golden.remarks.push_back(
        Concat("Faults left out, because they touched nothing: ", removed_count, "."));
  }
  return golden;
}

}  // namespace tidemark::recording
