// Checks whether a node's log segments are large enough for every entry that the cluster's limits
// allow.
#ifndef TIDEMARK_NODE_STORAGE_LARGEST_ENTRY_H_
#define TIDEMARK_NODE_STORAGE_LARGEST_ENTRY_H_

#include <cstdint>

#include "absl/status/status.h"
#include "node/raft/types.h"
#include "node/server/records.h"
#include "node/storage/node_storage.h"
#include "protocol/limits.h"

namespace tidemark::storage {

// Returns the minimum log segment size for `limits`. A record may take at most half a segment, and
// an entry is at most twice the size of the client's request line.
constexpr uint64_t MinSegmentBytes(const Limits& limits) { return 4 * limits.line_bytes; }
// Returns the longest client request line whose log entry fits the configured segment size.
constexpr uint64_t MaxLineBytesFor(const StorageOptions& options) {
  return options.segment_bytes / 4;
}

// Returns FailedPrecondition if the log segments are too small for `limits`. The message gives the
// flag that fixes this.
absl::Status CheckSegmentsFitLimits(const Limits& limits, const StorageOptions& options);

// The configuration in force at the end of the log (the latest entry counts, paper §6), or nullptr.
const raft::Configuration* LatestConfiguration(const server::RecoveredState& recovered);

}  // namespace tidemark::storage

#endif  // TIDEMARK_NODE_STORAGE_LARGEST_ENTRY_H_
