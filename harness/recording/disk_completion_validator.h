// Validates the disk completions in a recording against the I/O that the node requested. The server
// trusts disk completions, but a recording may be corrupt.
#ifndef TIDEMARK_HARNESS_RECORDING_DISK_COMPLETION_VALIDATOR_H_
#define TIDEMARK_HARNESS_RECORDING_DISK_COMPLETION_VALIDATOR_H_

#include <cstdint>
#include <optional>
#include <vector>

#include "absl/status/status.h"
#include "node/raft/snapshot.h"
#include "node/server/io.h"

namespace tidemark::recording {

class DiskCompletionValidator {
 public:
  // Records the disk requests in a step's output. Returns DataLoss if a snapshot chunk does not
  // continue the previous one.
  absl::Status RecordDiskRequests(const server::Output& output);
  // Records one chunk of a snapshot. Returns DataLoss if it does not continue the previous chunk.
  absl::Status RecordDiskRequests(const raft::SnapshotChunk& chunk);

  // Validates an input before the node gets it. Returns DataLoss, saying what was expected, if the
  // disk could not have reported it.
  absl::Status ValidateInput(const server::Input& input);

 private:
  absl::Status CheckBatchNumber(uint64_t batch_number) const;
  absl::Status ValidateCompletion(const server::SnapshotTaken& taken) const;
  absl::Status ValidateCompletion(const server::SnapshotChunkRead& read);
  absl::Status ValidateCompletion(const server::SnapshotReceived& received);

  uint64_t last_batch_number_ = 0;  // of the last output with log records
  // The last snapshot that the node took itself.
  std::optional<raft::Snapshot> last_taken_snapshot_;
  std::optional<raft::Snapshot> installed_snapshot_;  // the last snapshot received in full
  std::optional<raft::Snapshot> incoming_snapshot_;
  uint64_t received_bytes_ = 0;                    // the bytes of `incoming_snapshot_` so far
  std::vector<raft::SnapshotRead> pending_reads_;  // snapshot reads not yet completed
};

}  // namespace tidemark::recording

#endif  // TIDEMARK_HARNESS_RECORDING_DISK_COMPLETION_VALIDATOR_H_
