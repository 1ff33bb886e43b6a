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

class DiskReports {
 public:
  // Records the disk requests in a step's output. Returns DataLoss if a snapshot chunk does not
  // continue the previous one.
  absl::Status Expect(const server::Output& output);
  // Records one chunk of a snapshot. Returns DataLoss if it does not continue the previous chunk.
  absl::Status Expect(const raft::SnapshotChunk& chunk);

  // Validates an input before the node gets it. Returns DataLoss, saying what was expected, if the
  // disk could not have reported it.
  absl::Status Take(const server::Input& input);

 private:
  absl::Status CheckSequence(uint64_t sequence) const;
  absl::Status TakeReport(const server::SnapshotTaken& taken) const;
  absl::Status TakeReport(const server::SnapshotBytes& read);
  absl::Status TakeReport(const server::SnapshotReceived& installed);

  uint64_t sequence_ = 0;              // the sequence number of the last output with log records
  std::optional<raft::Snapshot> own_;  // the last snapshot that the node took itself
  std::optional<raft::Snapshot> installed_;  // the last snapshot received in full
  std::optional<raft::Snapshot> receiving_;
  uint64_t received_bytes_ = 0;            // the bytes of `receiving_` so far
  std::vector<raft::SnapshotRead> reads_;  // snapshot reads not yet completed
};

}  // namespace tidemark::recording

#endif  // TIDEMARK_HARNESS_RECORDING_DISK_COMPLETION_VALIDATOR_H_
