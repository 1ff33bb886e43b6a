// Converts the directories of a stopped cluster from format 2 (docs/upgrading.md).
#ifndef TIDEMARK_NODE_UPGRADE_UPGRADE_H_
#define TIDEMARK_NODE_UPGRADE_UPGRADE_H_

#include <string>
#include <vector>

#include "absl/status/status.h"
#include "common/base/random.h"
#include "node/storage/files/file_system.h"
#include "node/upgrade/plan.h"

namespace tidemark::upgrade {

// For the operator, one line each.
struct Report {
  std::vector<std::string> done;
  std::vector<std::string> warnings;
};

// `dir` is the value of --data-dir. First all new directories are written as drafts, then all old
// ones get another name, then the drafts get theirs. No old file is changed, and after an
// interruption at any point the next call finishes the work. Errors say what to do;
// storage::IsInUse recognizes that a node is running.
absl::Status Upgrade(storage::FileSystem* files, const std::string& dir, const Options& options,
                     Random* random, Report* report);

}  // namespace tidemark::upgrade

#endif  // TIDEMARK_NODE_UPGRADE_UPGRADE_H_
