// Reads committed entries from the log of a running node, for a peer that lacks them.
#ifndef TIDEMARK_NODE_STORAGE_WAL_READ_ENTRIES_H_
#define TIDEMARK_NODE_STORAGE_WAL_READ_ENTRIES_H_

#include <string>

#include "absl/status/statusor.h"
#include "node/raft/messages.h"
#include "node/storage/files/file_system.h"

namespace tidemark::storage {

// Returns the entries from `first` on, about as many as a segment has. Returns none if the log does
// not have `first`, or no commit hint that covers it. It shares nothing with the LogStore, so
// another thread may write the log meanwhile, and never waits for this.
absl::StatusOr<raft::SentEntries> ReadCommittedEntries(FileSystem* file_system,
                                                       const std::string& node_dir, Index first);

}  // namespace tidemark::storage

#endif  // TIDEMARK_NODE_STORAGE_WAL_READ_ENTRIES_H_
