// Finds nodes' directories in the directory that the user has given.
#ifndef TIDEMARK_NODE_INSPECT_NODE_DIRECTORIES_H_
#define TIDEMARK_NODE_INSPECT_NODE_DIRECTORIES_H_

#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "node/storage/files/file_system.h"
#include "node/storage/wal/identity.h"

namespace tidemark::inspect {

struct FoundDirectories {
  std::vector<std::string> paths;     // sorted
  std::vector<std::string> warnings;  // about other files and directories
};

// Returns `dir` itself if it is a node's directory, otherwise the nodes' directories in it.
// The new directories of an unfinished upgrade count too. NotFound if there are none.
absl::StatusOr<FoundDirectories> FindNodeDirectories(const storage::FileSystem& file_system,
                                                     const std::string& dir);

// Returns the warning about a file or directory that no node has created.
std::string StrayFileWarning(const storage::FileSystem& file_system, const std::string& directory,
                             const std::string& name);

// Returns a warning if the directory is not named after its node, which would then not find it.
// Returns nullopt if the name is right, "." or "..".
std::optional<std::string> MisnamedDirectoryWarning(const storage::FileSystem& file_system,
                                                    const std::string& directory,
                                                    const storage::Identity& identity);

}  // namespace tidemark::inspect

#endif  // TIDEMARK_NODE_INSPECT_NODE_DIRECTORIES_H_
