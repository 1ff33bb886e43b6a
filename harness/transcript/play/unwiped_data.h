// Looks for signs that a node keeps data which `"wipe": true` does not remove. The harness removes
// only the node's folder in the data directory that the harness itself has made.
#ifndef TIDEMARK_HARNESS_TRANSCRIPT_PLAY_UNWIPED_DATA_H_
#define TIDEMARK_HARNESS_TRANSCRIPT_PLAY_UNWIPED_DATA_H_

#include <filesystem>
#include <map>
#include <string>
#include <string_view>

#include "cluster/world.h"
#include "harness/transcript/script/script.h"

namespace tidemark::transcript {

class UnwipedDataFinder {
 public:
  // Create this object before any node starts. `script` and `world` must outlive it.
  UnwipedDataFinder(const Script& script, const cluster::World& world, bool uses_real_clock);

  // Returns where the node seems to keep such data, or "". Call before the node is wiped.
  std::string FindLocation(const std::string& node) const;

 private:
  // Keyed by relative path.
  using ModificationTimes = std::map<std::string, std::filesystem::file_time_type>;

  static ModificationTimes ListFiles(const std::string& folder);
  bool HasFlag(const std::string& node, std::string_view flag) const;

  const Script& script_;
  const cluster::World& world_;
  // The nodes' working folder. It is empty with the virtual clock, whose nodes store data only if
  // they are given a --data-dir.
  const std::string working_folder_;
  ModificationTimes files_before_replay_;  // the files in `working_folder_` before the replay
};

}  // namespace tidemark::transcript

#endif  // TIDEMARK_HARNESS_TRANSCRIPT_PLAY_UNWIPED_DATA_H_
