// Creates and reopens a log that consists of segments.
#ifndef TIDEMARK_NODE_STORAGE_WAL_SEGMENTED_LOG_H_
#define TIDEMARK_NODE_STORAGE_WAL_SEGMENTED_LOG_H_

#include <atomic>
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "node/storage/files/file_system.h"
#include "node/storage/wal/identity.h"
#include "node/storage/wal/log_store.h"
#include "node/storage/wal/read_log.h"

namespace tidemark::storage {

// The directory of the log, the identity stored beside it, and the size of its segments, which is
// rounded up to whole blocks.
struct LogPlace {
  std::string node_dir;
  Identity identity;
  uint64_t segment_bytes = 0;
  // The size of the snapshot beside the log, whose successor needs room too. May be null.
  std::shared_ptr<const std::atomic<uint64_t>> snapshot_bytes = nullptr;
};

// Creates an empty first segment and the reserve. Both are on disk, with their names, when this
// returns.
absl::Status MakeLog(FileSystem* file_system, const LogPlace& place);

// Reopens the log that ReadLog has found. Clears what follows the last whole record, and writes
// again what an earlier process may have left in the system's memory only. Adds messages for the
// operator to `notices`. The store later rewrites the identity when an entry that names a new
// cluster is on disk.
absl::StatusOr<std::unique_ptr<LogStore>> OpenLog(FileSystem* file_system, const LogPlace& place,
                                                  const FoundLog& found,
                                                  std::vector<std::string>* notices);

}  // namespace tidemark::storage

#endif  // TIDEMARK_NODE_STORAGE_WAL_SEGMENTED_LOG_H_
