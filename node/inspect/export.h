// Prints the keys of a backup in the form that the client's `import` reads.
#ifndef TIDEMARK_NODE_INSPECT_EXPORT_H_
#define TIDEMARK_NODE_INSPECT_EXPORT_H_

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "node/storage/files/file_system.h"
#include "node/storage/snapshot/wall_clock.h"

namespace tidemark::inspect {

struct ExportOptions {
  std::string prefix;  // empty: all keys
  bool skip_expiring = false;
  storage::WallClock wall_clock = storage::SystemWallClock;
};

struct ExportCounts {
  uint64_t printed_keys = 0;
  uint64_t skipped_keys = 0;  // keys left out because they have a TTL
  uint64_t expired_keys = 0;  // keys left out because their TTL has run out since the backup
};

// Prints the keys of the backup at `path`, which is a file or a freshly restored node directory.
// Verifies the whole file before printing any key.
absl::StatusOr<ExportCounts> ExportBackup(storage::FileSystem* file_system, const std::string& path,
                                          const ExportOptions& options,
                                          const std::function<void(std::string_view)>& print);

}  // namespace tidemark::inspect

#endif  // TIDEMARK_NODE_INSPECT_EXPORT_H_
