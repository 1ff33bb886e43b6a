#include "harness/recording/recorded_node.h"

#include <algorithm>
#include <utility>
#include <variant>

#include "common/base/concat.h"
#include "node/recorder/output_codec.h"

namespace tidemark::recording {

using recorder::AppendOutput;
using recorder::ServerStart;
using recorder::StepInputs;

namespace {

// The latest time accepted, low enough that adding a timeout cannot overflow.
constexpr Time kMaxTime{int64_t{1} << 60};

absl::Status CheckTime(Time earliest, Time now) {
  if (earliest <= now && now <= kMaxTime) return absl::OkStatus();
  return absl::DataLossError(
      Concat("time: expected from ", earliest.us, " to ", kMaxTime.us, " us, got ", now.us));
}

// Checks the preconditions of the Server constructor, which a real node ensures at startup.
absl::Status CheckStart(const ServerStart& start) {
  const raft::Identity& identity = start.parameters.identity;
  const raft::Options& raft = start.options.raft;
  if (!std::ranges::is_sorted(identity.node_ids)) {
    return absl::DataLossError("node_ids: expected names in order");
  }
  if (!identity.self.incarnation || !identity.boot_id) {
    return absl::DataLossError("incarnation, boot_id: expected identities that are not zero");
  }
  if (raft.election_timeout_min <= raft.election_timeout_max) return CheckTime({}, start.now);
  return absl::DataLossError(Concat("election_timeout_min: expected at most election_timeout_max, ",
                                    raft.election_timeout_max.us, " us, got ",
                                    raft.election_timeout_min.us));
}

}  // namespace

RecordedNode::RecordedNode(NodeId name, ServerStart start)
    : name_(std::move(name)),
      start_(std::move(start)),
      disk_(storage::NewMemoryStorage(start_.parameters.identity.self.incarnation)),
      now_(start_.now) {
  (void)record_replay_.BeginSegment({}, {});
}

absl::Status RecordedNode::CheckNotStarted() const {
  if (server_ == nullptr) return absl::OkStatus();
  return absl::DataLossError("expected a step, got data that the node begins with");
}

absl::Status RecordedNode::LoadInitial(const server::Record& record) {
  absl::Status status = CheckNotStarted();
  return status.ok() ? record_replay_.ReplayRecord(record) : status;
}

absl::Status RecordedNode::LoadInitial(const raft::SnapshotChunk& chunk) {
  if (absl::Status status = CheckNotStarted(); !status.ok()) return status;
  if (absl::Status chunk_status = disk_validator_.RecordDiskRequests(chunk); !chunk_status.ok()) {
    return chunk_status;
  }
  if (absl::Status receive_status = disk_.snapshots->ReceiveChunk(chunk); !receive_status.ok()) {
    return receive_status;
  }
  if (chunk.end_offset() < chunk.snapshot.file_bytes) return absl::OkStatus();
  auto machine = disk_.snapshots->InstallReceived(chunk.snapshot);
  if (!machine.ok()) return machine.status();
  initial_snapshot_ = chunk.snapshot;
  initial_machine_ = *std::move(machine);
  return absl::OkStatus();
}

absl::Status RecordedNode::StartServer() {
  if (absl::Status status = CheckStart(start_); !status.ok()) return status;
  absl::StatusOr<storage::RecordReplay::ReplayedLog> replayed =
      record_replay_.Finish(initial_snapshot_);
  if (!replayed.ok()) return replayed.status();
  if (replayed->was_reset) {
    return absl::DataLossError("the log does not continue the snapshot before it");
  }
  replayed->recovered.machine = std::move(initial_machine_);
  server_ = std::make_unique<server::Server>(start_.options, start_.parameters,
                                             std::move(replayed->recovered), start_.now);
  return absl::OkStatus();
}

absl::Status RecordedNode::InstallReceivedSnapshot(server::Input* input) {
  auto* const received = std::get_if<server::SnapshotReceived>(input);
  if (received == nullptr || !received->problem.empty()) return absl::OkStatus();
  auto machine = disk_.snapshots->InstallReceived(received->snapshot);
  if (!machine.ok()) return machine.status();
  received->machine = *std::move(machine);
  return absl::OkStatus();
}

absl::Status RecordedNode::Step(StepInputs step) {
  if (server_ == nullptr) {
    if (absl::Status start_status = StartServer(); !start_status.ok()) return start_status;
  }
  if (absl::Status time_status = CheckTime(now_, step.now); !time_status.ok()) return time_status;
  now_ = step.now;
  for (server::Input& input : step.inputs) {
    if (absl::Status status = disk_validator_.ValidateInput(input); !status.ok()) return status;
    if (absl::Status install_status = InstallReceivedSnapshot(&input); !install_status.ok()) {
      return install_status;
    }
  }
  const server::Output& output = server_->Step(step.now, std::span(step.inputs));
  output_.clear();
  AppendOutput(name_, output, &output_);
  if (absl::Status request_status = disk_validator_.RecordDiskRequests(output);
      !request_status.ok()) {
    return request_status;
  }
  for (const raft::SnapshotChunk& chunk : output.snapshot_chunks) {
    if (absl::Status status = disk_.snapshots->ReceiveChunk(chunk); !status.ok()) return status;
  }
  return absl::OkStatus();
}

}  // namespace tidemark::recording
