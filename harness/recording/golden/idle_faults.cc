#include "harness/recording/golden/idle_faults.h"

#include <set>
#include <string>
#include <utility>
#include <variant>

#include "cluster/fault.h"
#include "common/base/concat.h"
#include "harness/transcript/script/script.h"

namespace tidemark::recording {

Golden WithoutIdleFaults(Golden golden, const std::vector<transcript::Warning>& warnings) {
  if (warnings.empty()) return golden;
  std::set<int> warned;
  for (const transcript::Warning& warning : warnings) warned.insert(warning.line);
  const transcript::Script script = *transcript::ParseScript(std::exchange(golden.text, ""));
  int removed = 0;
  bool is_cut = false;
  for (const transcript::ScriptLine& line : script.lines) {
    const auto* const fault = std::get_if<cluster::Fault>(&line.step);
    // A restart always has an effect, even if its wipe draws a warning.
    const bool is_idle = fault != nullptr && warned.contains(line.number) &&
                         !std::holds_alternative<cluster::Restart>(*fault);
    const bool is_partition = std::get_if<cluster::Partition>(fault) != nullptr;
    removed += is_idle ? 1 : 0;
    // Replace a removed partition with a `heal`, because a new partition also ends the previous
    // one.
    if (std::get_if<cluster::Heal>(fault) != nullptr || (is_idle && is_partition)) {
      if (std::exchange(is_cut, false)) ConcatTo(&golden.text, FaultLine(cluster::Heal{}), "\n");
    } else if (!is_idle) {
      is_cut |= is_partition || std::get_if<cluster::Drop>(fault) != nullptr;
      ConcatTo(&golden.text, line.text, "\n");
    }
  }
  if (removed > 0) {
    golden.remarks.push_back(
        Concat("Faults left out, because they touched nothing: ", removed, "."));
  }
  return golden;
}

}  // namespace tidemark::recording
