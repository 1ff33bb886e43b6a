#include "node/storage/rolled_back.h"

#include <cstdint>

#include "common/base/assert.h"
#include "common/base/concat.h"
#include "node/storage/wal/identity.h"

namespace tidemark::storage {
namespace {

std::string NodeDirectoryPath(const std::string& data_dir, const NodeId& node_id) {
  return Concat(data_dir, "/", DirectoryName(node_id));
}

std::string_view SuffixOf(MoveAsideReason reason) {
  switch (reason) {
    case MoveAsideReason::kRolledBack:
      return ".rolled-back";
    case MoveAsideReason::kFormer:
      return ".former";
  }
  TM_ASSERT(!"no reason");
  return "";
}

// Returns an unused name for `path`. It cannot collide with a node's directory, whose name never
// contains a dot.
absl::StatusOr<std::string> FindUnusedPath(const FileSystem& file_system, const std::string& path,
                                           MoveAsideReason reason) {
  const std::string base_name = Concat(path, SuffixOf(reason));
  std::string name = base_name;
  for (uint64_t n = 2;; ++n) {
    const absl::StatusOr<bool> exists = file_system.CheckedExists(name);
    if (!exists.ok()) return exists.status();
    if (!*exists) return name;
    name = Concat(base_name, "-", n);
  }
}

}  // namespace

std::string RollbackAdvice(const RolledBackDirectory& directory) {
  TM_ASSERT(directory.rollback.lost_entry.index);
  const std::string problem =
      Concat(directory.node_id, " stops: its data was rolled back, and lacks entry ",
             directory.rollback.lost_entry.index.value(), " of term ",
             directory.rollback.lost_entry.term.value(),
             ", which it had acknowledged. It has also forgotten its later votes, so it must not "
             "vote or acknowledge anything. ");
  if (directory.data_dir.empty()) return problem + "Start it again: it begins without data";
  const std::string path = NodeDirectoryPath(directory.data_dir, directory.node_id);
  return Concat(problem, path,
                " is marked, and no node starts with it any more. If you still have the newest "
                "directory, put it back and start ",
                directory.node_id, " as usual. If not, move ", path, " away and start ",
                directory.node_id,
                " with an empty one, or start it with --on-rollback=rejoin, which does both: it "
                "gets all data from the others. Until it has them, it counts in no majority, so a "
                "majority must stay up without it. If that is lost, "
                "--force-new-cluster=CLUSTER_ID uses this directory as it is");
}

absl::StatusOr<std::string> MoveAside(FileSystem* file_system, const std::string& data_dir,
                                      const NodeId& node_id, MoveAsideReason reason) {
  TM_ASSERT(!data_dir.empty());
  const std::string path = NodeDirectoryPath(data_dir, node_id);
  absl::StatusOr<std::string> name = FindUnusedPath(*file_system, path, reason);
  if (!name.ok()) return name;
  absl::Status moved = file_system->Rename(path, *name);
  if (moved.ok()) moved = file_system->SyncDirectory(data_dir);
  if (!moved.ok()) return moved;
  return name;
}

absl::StatusOr<std::string> MoveAside(FileSystem* file_system,
                                      const RolledBackDirectory& directory) {
  absl::StatusOr<std::string> moved =
      MoveAside(file_system, directory.data_dir, directory.node_id, MoveAsideReason::kRolledBack);
  if (!moved.ok()) return moved;
  const std::string& name = *moved;
  return Concat("the data of ", directory.node_id, " was rolled back (it lacked entry ",
                directory.rollback.lost_entry.index.value(), " of term ",
                directory.rollback.lost_entry.term.value(), "): it was moved to ", name, ", and ",
                directory.node_id,
                " begins with an empty directory (--on-rollback=rejoin). It "
                "gets all data from the others, and becomes a member again when it has them "
                "(unless --readmit=ask was given). Remove ",
                name, " when you know how the old copy got there");
}

bool IsMovedAside(std::string_view name, const NodeId& node_id) {
  for (const MoveAsideReason reason : {MoveAsideReason::kRolledBack, MoveAsideReason::kFormer}) {
    const std::string base_name = Concat(DirectoryName(node_id), SuffixOf(reason));
    if (!name.starts_with(base_name)) continue;
    const std::string_view number = name.substr(base_name.size());
    if (number.empty()) return true;
    return number.size() > 1 && number[0] == '-' &&
           number.find_first_not_of("0123456789", 1) == std::string_view::npos;
  }
  return false;
}

}  // namespace tidemark::storage
