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
bool SameState(const std::optional<raft::Snapshot>& one, const raft::Snapshot& other) {
  return one && one->last_included == other.last_included &&
         one->configuration == other.configuration;
}

}  // namespace

absl::Status DiskReports::Expect(const server::Output& output) {
  sequence_ = output.sequence;
  if (output.slice && !output.slice->abandoned) own_ = output.slice->snapshot;
  reads_.insert(reads_.end(), output.snapshot_reads.begin(), output.snapshot_reads.end());
  for (const raft::SnapshotChunk& chunk : output.snapshot_chunks) {
    if (absl::Status follows = Expect(chunk); !follows.ok()) return follows;
  }
  return absl::OkStatus();
}

absl::Status DiskReports::Expect(const raft::SnapshotChunk& chunk) {
  if (chunk.offset == 0) {
    receiving_ = chunk.snapshot;
    received_bytes_ = 0;
  }
  const uint64_t next = receiving_ == chunk.snapshot ? received_bytes_ : 0;
  if (chunk.offset != next) {
    return absl::DataLossError(
        Concat("a piece of a snapshot begins at byte ", chunk.offset, ", expected byte ", next));
  }
  received_bytes_ = chunk.end();
  return absl::OkStatus();
}

absl::Status DiskReports::Take(const server::Input& input) {
  return std::visit(
      Overloaded{
          [this](const server::Persisted& done) { return CheckSequence(done.sequence); },
          [this](const server::FreeSpace& free_space) {
            return CheckSequence(free_space.sequence);
          },
          [this](const server::SnapshotTaken& taken) { return TakeReport(taken); },
          [this](const server::SnapshotBytes& read) { return TakeReport(read); },
          [this](const server::SnapshotReceived& installed) { return TakeReport(installed); },
          // The server accepts the remaining inputs at any time, so they need no check.
          [](const server::SliceAccepted&) { return absl::OkStatus(); },
          [](const server::LogEntries&) { return absl::OkStatus(); },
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
          [](const server::HistorySize&) { return absl::OkStatus(); },
          [](const server::Fenced&) { return absl::OkStatus(); },
          [](const server::Draining&) { return absl::OkStatus(); },
          [](const server::Stopping&) { return absl::OkStatus(); }},
      input);
}

absl::Status DiskReports::CheckSequence(uint64_t sequence) const {
  if (sequence <= sequence_) return absl::OkStatus();
  return absl::DataLossError(Concat("the disk reports on records with number ", sequence,
                                    ", expected at most number ", sequence_,
                                    ", the last that the node wrote"));
}

// Accepts a report of the node's own snapshot, or of a later one that was installed meanwhile.
absl::Status DiskReports::TakeReport(const server::SnapshotTaken& taken) const {
  if (!taken.snapshot || SameState(own_, *taken.snapshot) || installed_ == taken.snapshot) {
    return absl::OkStatus();
  }
  return absl::DataLossError(
      Concat("the disk reports a snapshot up to entry ",
             taken.snapshot->last_included.index.value(), ", expected ",
             own_ ? Concat("the node's own up to entry ", own_->last_included.index.value())
                  : std::string("none, because the node took none")));
}

absl::Status DiskReports::TakeReport(const server::SnapshotBytes& read) {
  const auto asked = std::find_if(reads_.begin(), reads_.end(), [&](const raft::SnapshotRead& one) {
    return one.snapshot == read.chunk.snapshot && one.offset == read.chunk.offset &&
           read.chunk.bytes.size() <= one.bytes;
  });
  if (asked != reads_.end()) {
    reads_.erase(asked);
    return absl::OkStatus();
  }
  return absl::DataLossError(Concat("the disk has read bytes ", read.chunk.offset, " to ",
                                    read.chunk.end(),
                                    " of a snapshot, expected bytes that the node asked for"));
}

absl::Status DiskReports::TakeReport(const server::SnapshotReceived& installed) {
  if (!installed.problem.empty()) return absl::OkStatus();
  if (receiving_ == installed.snapshot && received_bytes_ == receiving_->bytes) {
    installed_ = std::exchange(receiving_, std::nullopt);
    return absl::OkStatus();
  }
  return absl::DataLossError(
      Concat("a snapshot up to entry ", installed.snapshot.last_included.index.value(),
             " is installed, expected one that the node was sent completely"));
}

}  // namespace tidemark::recording
