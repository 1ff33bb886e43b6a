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
struct LogConfig {
  std::string node_dir;
  Identity identity;
  uint64_t segment_bytes = 0;
  // The installed snapshot's size, used to estimate the disk space that the next one needs. May be
  // null.
  std::shared_ptr<const std::atomic<uint64_t>> snapshot_bytes = nullptr;
  // Returns this machine's time of day in microseconds since 1970, or zero if it is unknown.
  uint64_t (*wall_clock)() = [] { return uint64_t{0}; };
};

// Durably creates an empty first segment, and the reserve file that holds terms and votes when the
// disk is full.
absl::Status CreateLog(FileSystem* file_system, const LogConfig& config);

// Reopens the log that ReadLog has found. Zeroes everything after the last intact record, and
// rewrites data that an earlier process may have left only in the page cache. Adds messages for the
// operator to `notices`. The store later updates the identity file once an entry of a new cluster
// is on disk.
absl::StatusOr<std::unique_ptr<LogStore>> OpenLog(FileSystem* file_system, const LogConfig& config,
                                                  const RecoveredLog& recovered_log,
                                                  std::vector<std::string>* notices);

}  // namespace tidemark::storage

#endif  // TIDEMARK_NODE_STORAGE_WAL_SEGMENTED_LOG_H_
