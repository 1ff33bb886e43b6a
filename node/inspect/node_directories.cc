#include "node/inspect/node_directories.h"

#include <algorithm>
#include <string_view>
#include <utility>

#include "absl/status/status.h"
#include "absl/strings/ascii.h"
#include "common/base/concat.h"
#include "common/process/names.h"
#include "node/storage/node_directory.h"
#include "node/storage/rolled_back.h"
#include "node/storage/snapshot/snapshot_names.h"
#include "node/storage/wal/format.h"
#include "node/storage/wal/segment.h"

namespace tidemark::inspect {
namespace {

// Returns whether `name` is one of the files that a node writes at or after its first start.
bool IsStartedNodeFile(const std::string& name) {
  return name == "identity" || storage::ParseSegmentName(name) || storage::ParseSnapshotName(name);
}

// Returns whether `name` is one of a node's files. Any one of them marks a node's directory,
// because the lock file or the identity file may be missing.
bool IsNodeFile(const std::string& name) {
  return IsStartedNodeFile(name) || name == "lock" || name == storage::kRestoredFileName ||
         name == storage::kRestoringFileName;
}

// Returns whether one of the `names` in `dir` passes `matches`, and is not a folder that merely has
// such a name.
bool HasMatchingFile(const storage::FileSystem& file_system, const std::string& dir,
                     const std::vector<std::string>& names, bool (*matches)(const std::string&)) {
  return std::ranges::any_of(names, [&](const std::string& name) {
    return matches(name) && !file_system.List(Concat(dir, "/", name)).ok();
  });
}

bool IsUpgradeDraft(const std::string& name) { return name.ends_with(storage::kUpgradingSuffix); }

// Returns whether `name` has only the characters of a node's directory name. Returns false for a
// very long name that was shortened with '~'.
bool CanBeDirectoryName(std::string_view name) {
  return std::ranges::all_of(name, [](char c) {
    return absl::ascii_isalnum(static_cast<unsigned char>(c)) || c == '_' || c == '-' || c == '%';
  });
}

// Returns whether `dir`/`name` is a node's directory. An unreadable directory counts as one, so
// that the error gets reported, unless its name rules that out (as with lost+found).
bool IsNodeDirectory(const storage::FileSystem& file_system, const std::string& dir,
                     const std::string& name) {
  const absl::StatusOr<std::vector<std::string>> names = file_system.List(dir + "/" + name);
  if (names.ok()) return HasMatchingFile(file_system, dir + "/" + name, *names, IsNodeFile);
  return CanBeDirectoryName(name) && file_system.Exists(Concat(dir, "/", name, "/."));
}

}  // namespace

absl::StatusOr<FoundDirectories> FindNodeDirectories(const storage::FileSystem& file_system,
                                                     const std::string& dir) {
  absl::StatusOr<std::vector<std::string>> names = file_system.List(dir);
  if (!names.ok()) return names.status();
  if (HasMatchingFile(file_system, dir, *names, IsStartedNodeFile)) {
    return FoundDirectories{{dir}, {}};
  }
  FoundDirectories directories;
  for (const std::string& name : *names) {
    if (name.ends_with(storage::kUpgradedSuffix)) {
      // An unfinished upgrade still needs the old directories.
      if (std::ranges::any_of(*names, IsUpgradeDraft)) continue;
      directories.warnings.push_back(Concat(dir, "/", name, " was kept by `",
                                            NameOf(Program::kNode),
                                            " upgrade`, and no node uses it: delete it "
                                            "when you no longer need it"));
    } else if ((IsUpgradeDraft(name) && file_system.Exists(Concat(dir, "/", name, "/."))) ||
               IsNodeDirectory(file_system, dir, name)) {
      directories.paths.push_back(dir + "/" + name);
    } else if (name != "cluster.json") {  // the client writes this file in its --data-dir
      directories.warnings.push_back(StrayFileWarning(file_system, dir, name));
    }
  }
  if (!directories.paths.empty()) return directories;
  // These names count last, because a stray file such as DIR/lock must not hide the nodes in DIR.
  if (HasMatchingFile(file_system, dir, *names, IsNodeFile)) return FoundDirectories{{dir}, {}};
  for (const std::string& name : *names) {
    const std::string inner_dir = Concat(dir, "/", name);
    if (!file_system.List(inner_dir).ok() || !IsNodeDirectory(file_system, inner_dir, name)) {
      continue;
    }
    return absl::NotFoundError(Concat(dir, " is not a node's directory and contains none, but ",
                                      inner_dir, " does: name that"));
  }
  return absl::NotFoundError(
      Concat(dir,
             " is not a node's directory and contains none: a node keeps its data in DIR/<node "
             "id>, where DIR is the value of its --data-dir"));
}

std::string StrayFileWarning(const storage::FileSystem& file_system, const std::string& directory,
                             const std::string& name) {
  const std::string path = directory + "/" + name;
  const absl::Status list_status = file_system.List(path).status();
  if (list_status.ok()) {
    return Concat(path, " is not a node's directory: it was ignored, and so is what it contains");
  }
  if (absl::IsPermissionDenied(list_status)) {
    return Concat(path,
                  " may not be read: it was ignored, because a node's directory has no such "
                  "name");
  }
  return Concat(path, " does not belong to a node: it was ignored");
}

std::optional<std::string> MisnamedDirectoryWarning(const storage::FileSystem& file_system,
                                                    const std::string& directory,
                                                    const storage::Identity& identity) {
  std::string_view path = directory;
  while (path.size() > 1 && path.back() == '/') path.remove_suffix(1);
  const size_t name_offset = path.rfind('/') + 1;  // 0 if the path has no slash
  const std::string_view name = path.substr(name_offset);
  if (name == "." || name == "..") return std::nullopt;
  const std::string expected_name = storage::DirectoryName(identity.owner.id);
  if (name == expected_name) return std::nullopt;
  if (storage::IsMovedAside(name, identity.owner.id)) {
    return Concat(directory, " contains former data of node ", identity.owner.id,
                  ", which has moved it aside itself: delete it when you no longer need it");
  }
  const std::string expected_path = Concat(path.substr(0, name_offset), expected_name);
  const absl::StatusOr<bool> has_other_directory =
      file_system.CheckedExists(storage::IdentityPath(expected_path));
  if (!has_other_directory.ok()) return std::string(has_other_directory.status().message());
  if (*has_other_directory) {
    return Concat(directory, " contains data of node ", identity.owner.id,
                  ", which does not use it, because its directory is ", expected_path);
  }
  return Concat(directory, " contains the data of node ", identity.owner.id,
                ", which looks for it in a directory with the name ", expected_name,
                ": rename it before you start the node");
}

}  // namespace tidemark::inspect
