// Compresses a state and writes it to a snapshot's file.
#ifndef TIDEMARK_NODE_STORAGE_SNAPSHOT_SNAPSHOT_WRITER_H_
#define TIDEMARK_NODE_STORAGE_SNAPSHOT_SNAPSHOT_WRITER_H_

#include <memory>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "node/raft/snapshot.h"
#include "node/storage/files/file_system.h"
#include "node/storage/snapshot/snapshot_checksum.h"
#include "node/storage/snapshot/snapshot_draft.h"
#include "node/storage/snapshot/snapshot_format.h"
#include "zstd.h"

namespace tidemark::storage {

// Returns only file system errors, and must not be used after one. Equal states and times give
// equal files, however their bytes are split among the calls of AppendState.
class SnapshotWriter {
 public:
  // Creates the file, or replaces it, and writes the header for `snapshot`.
  static absl::StatusOr<SnapshotWriter> Create(FileSystem* file_system, const std::string& path,
                                               const raft::Snapshot& snapshot,
                                               SnapshotTime time = {});

  absl::Status AppendState(std::string_view state);
  // Completes the file and syncs it. Returns the snapshot with its size and checksum.
  absl::StatusOr<raft::Snapshot> Finish();

  const std::string& path() const { return draft_.path(); }

 private:
  struct ContextDeleter {
    void operator()(ZSTD_CCtx* context) const { ZSTD_freeCCtx(context); }
  };

  SnapshotWriter(SnapshotDraft draft, const raft::Snapshot& snapshot);
  absl::Status WriteBlock(std::string_view block);
  absl::Status WriteFramed(size_t state_bytes, size_t payload_bytes);

  SnapshotDraft draft_;
  raft::Snapshot snapshot_;
  std::unique_ptr<ZSTD_CCtx, ContextDeleter> zstd_context_;
  std::string pending_block_;  // the part of the state that is not written yet
  std::string frame_buffer_;   // buffer for a block's header and compressed payload
  int fast_blocks_left_ = 0;   // how many more blocks get minimal compression
  SnapshotFooter footer_;
  RunningChecksum state_checksum_;
};

}  // namespace tidemark::storage

#endif  // TIDEMARK_NODE_STORAGE_SNAPSHOT_SNAPSHOT_WRITER_H_
