// Converts the directories of a stopped cluster from format 2 (docs/older-releases.md).
#ifndef TIDEMARK_NODE_UPGRADE_UPGRADE_H_
#define TIDEMARK_NODE_UPGRADE_UPGRADE_H_

#include <string>
#include <vector>

#include "absl/status/status.h"
#include "common/base/random.h"
#include "node/storage/files/file_system.h"
#include "node/upgrade/plan.h"

namespace tidemark::upgrade {

// Messages for the operator, one line each.
struct Report {
  std::vector<std::string> progress;
  std::vector<std::string> warnings;
};

// Upgrades the node directories in `data_dir`, the value of --data-dir. Writes all new directories
// under temporary names, renames the old ones aside, then renames the new ones into place. No old
// file is changed, and the next call finishes an interrupted upgrade. If a node is running,
// storage::IsInUseError() is true of the error.
absl::Status Upgrade(storage::FileSystem* files, const std::string& data_dir,
                     const Options& options, Random* random, Report* report);

}  // namespace tidemark::upgrade

#endif  // TIDEMARK_NODE_UPGRADE_UPGRADE_H_
