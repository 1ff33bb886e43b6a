// Whether a node's log can store every entry that its cluster's limits allow.
#ifndef TIDEMARK_NODE_STORAGE_LARGEST_ENTRY_H_
#define TIDEMARK_NODE_STORAGE_LARGEST_ENTRY_H_

#include <cstdint>

#include "absl/status/status.h"
#include "node/raft/types.h"
#include "node/server/records.h"
#include "node/storage/node_storage.h"
#include "protocol/limits.h"

namespace tidemark::storage {

// The size of the smallest segments that suffice. No record may be larger than half a segment, and
// an entry takes at most twice as many bytes as the client's line that it came from.
constexpr uint64_t MinSegmentBytes(const Limits& limits) { return 4 * limits.line; }
// The longest line of clients for which the segments suffice.
constexpr uint64_t MaxLineBytesFor(const Options& options) { return options.segment_bytes / 4; }

// Returns FailedPrecondition, with the flag to start the node with, if the segments are too small.
absl::Status HoldsEntriesOf(const Limits& limits, const Options& options);

// The configuration in force at the end of the log (the latest entry counts, paper §6), or nullptr.
const raft::Configuration* LatestConfiguration(const server::Recovered& recovered);

}  // namespace tidemark::storage

#endif  // TIDEMARK_NODE_STORAGE_LARGEST_ENTRY_H_
