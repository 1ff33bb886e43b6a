#include "harness/recording/disk_completion_validator.h"

#include <algorithm>
#include <utility>
#include <variant>

#include "common/base/concat.h"
#include "common/base/overloaded.h"

namespace tidemark::recording {
namespace {

// Compares two snapshots, ignoring size and checksum, which are known only once a snapshot is on
// disk.
bool IsSameSnapshotState(const std::optional<raft::Snapshot>& expected,
                         const raft::Snapshot& actual) {
  return expected && expected->last_included == actual.last_included &&
         expected->configuration == actual.configuration;
}

}  // namespace

absl::Status DiskCompletionValidator::RecordDiskRequests(const server::Output& output) {
  last_batch_number_ = output.batch_number;
  if (output.snapshot_slice && !output.snapshot_slice->is_abandoned) {
    last_taken_snapshot_ = output.snapshot_slice->snapshot;
  }
  pending_reads_.append_range(output.snapshot_reads);
  for (const raft::SnapshotChunk& chunk : output.snapshot_chunks) {
    if (absl::Status status = RecordDiskRequests(chunk); !status.ok()) return status;
  }
  return absl::OkStatus();
}

absl::Status DiskCompletionValidator::RecordDiskRequests(const raft::SnapshotChunk& chunk) {
  if (chunk.offset == 0) {
    incoming_snapshot_ = chunk.snapshot;
    received_bytes_ = 0;
  }
  const uint64_t expected_offset = incoming_snapshot_ == chunk.snapshot ? received_bytes_ : 0;
  if (chunk.offset != expected_offset) {
    return absl::DataLossError(Concat("a piece of a snapshot begins at byte ", chunk.offset,
                                      ", expected byte ", expected_offset));
  }
  received_bytes_ = chunk.end_offset();
  return absl::OkStatus();
}

absl::Status DiskCompletionValidator::ValidateInput(const server::Input& input) {
  return std::visit(
      Overloaded{
          [this](const server::BatchPersisted& persisted) {
            return CheckBatchNumber(persisted.batch_number);
          },
          [this](const server::FreeSpaceReport& free_space) {
            return CheckBatchNumber(free_space.batch_number);
          },
          [this](const server::SnapshotTaken& taken) { return ValidateCompletion(taken); },
          [this](const server::SnapshotChunkRead& read) { return ValidateCompletion(read); },
          [this](const server::SnapshotReceived& received) { return ValidateCompletion(received); },
          // The server accepts the remaining inputs at any time, so they need no check.
          [](const server::SliceAccepted&) { return absl::OkStatus(); },
          [](const server::LogEntriesRead&) { return absl::OkStatus(); },
          [](const server::ChunkWritten&) { return absl::OkStatus(); },
          [](const protocol::ClientRequest&) { return absl::OkStatus(); },
          [](const server::PeerMessage&) { return absl::OkStatus(); },
          [](const server::PeerConnected&) { return absl::OkStatus(); },
          [](const server::PeerDisconnected&) { return absl::OkStatus(); },
          [](const server::DeadlinePassed&) { return absl::OkStatus(); },
          [](const server::TransferLeadership&) { return absl::OkStatus(); },
          [](const server::ClientLeft&) { return absl::OkStatus(); },
          [](const server::SnapshotStored&) { return absl::OkStatus(); },
          [](const server::Backpressure&) { return absl::OkStatus(); },
          [](const server::ChangeHistoryLimit&) { return absl::OkStatus(); },
          [](const server::Fenced&) { return absl::OkStatus(); },
          [](const server::NodeDraining&) { return absl::OkStatus(); },
          [](const server::NodeStopping&) { return absl::OkStatus(); }},
      input);
}

absl::Status DiskCompletionValidator::CheckBatchNumber(uint64_t batch_number) const {
  if (batch_number <= last_batch_number_) return absl::OkStatus();
  return absl::DataLossError(Concat("the disk reports on records with number ", batch_number,
                                    ", expected at most number ", last_batch_number_,
                                    ", the last that the node wrote"));
}

// Accepts a report of the node's own snapshot, or of a later one that was installed meanwhile.
absl::Status DiskCompletionValidator::ValidateCompletion(const server::SnapshotTaken& taken) const {
  if (!taken.snapshot || IsSameSnapshotState(last_taken_snapshot_, *taken.snapshot) ||
      installed_snapshot_ == taken.snapshot) {
    return absl::OkStatus();
  }
  return absl::DataLossError(Concat(
      "the disk reports a snapshot up to entry ", taken.snapshot->last_included.index.value(),
      ", expected ",
      last_taken_snapshot_
          ? Concat("the node's own up to entry ", last_taken_snapshot_->last_included.index.value())
          : std::string("none, because the node took none")));
}

absl::Status DiskCompletionValidator::ValidateCompletion(const server::SnapshotChunkRead& read) {
  const auto request = std::ranges::find_if(pending_reads_, [&](const raft::SnapshotRead& pending) {
    return pending.snapshot == read.chunk.snapshot && pending.offset == read.chunk.offset &&
           read.chunk.bytes.size() <= pending.bytes;
  });
  if (request != pending_reads_.end()) {
    pending_reads_.erase(request);
    return absl::OkStatus();
  }
  return absl::DataLossError(Concat("the disk has read bytes ", read.chunk.offset, " to ",
                                    read.chunk.end_offset(),
                                    " of a snapshot, expected bytes that the node asked for"));
}

absl::Status DiskCompletionValidator::ValidateCompletion(const server::SnapshotReceived& received) {
  if (!received.problem.empty()) return absl::OkStatus();
  if (incoming_snapshot_ == received.snapshot &&
      received_bytes_ == incoming_snapshot_->file_bytes) {
    installed_snapshot_ = std::exchange(incoming_snapshot_, std::nullopt);
    return absl::OkStatus();
  }
  return absl::DataLossError(
      Concat("a snapshot up to entry ", received.snapshot.last_included.index.value(),
             " is installed, expected one that the node was sent completely"));
}

}  // namespace tidemark::recording
