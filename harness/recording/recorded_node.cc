#include "harness/recording/recorded_node.h"

#include <algorithm>
#include <utility>
#include <variant>

#include "common/base/concat.h"
#include "node/recorder/output_codec.h"

namespace tidemark::recording {

using recorder::AppendOutput;
using recorder::Start;
using recorder::StepInputs;

namespace {

// The latest time accepted, low enough that adding a timeout cannot overflow.
constexpr Time kLatest{int64_t{1} << 60};

absl::Status CheckTime(Time earliest, Time now) {
  if (earliest <= now && now <= kLatest) return absl::OkStatus();
  return absl::DataLossError(
      Concat("time: expected from ", earliest.us, " to ", kLatest.us, " us, got ", now.us));
}

// Checks the preconditions of the Server constructor, which a real node ensures at startup.
absl::Status Check(const Start& start) {
  const raft::Identity& identity = start.parameters.identity;
  const raft::Options& raft = start.options.raft;
  if (!std::is_sorted(identity.node_ids.begin(), identity.node_ids.end())) {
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

RecordedNode::RecordedNode(NodeId name, Start start, uint32_t format)
    : name_(std::move(name)),
      start_(std::move(start)),
      format_(format),
      disk_(storage::NewMemoryStorage(start_.parameters.identity.self.incarnation)),
      now_(start_.now) {
  (void)records_.BeginSegment({}, {});
}

absl::Status RecordedNode::CheckNotBegun() const {
  if (server_ == nullptr) return absl::OkStatus();
  return absl::DataLossError("expected a step, got data that the node begins with");
}

absl::Status RecordedNode::Take(const server::Record& record) {
  absl::Status first = CheckNotBegun();
  return first.ok() ? records_.Add(record) : first;
}

absl::Status RecordedNode::Take(const raft::SnapshotChunk& chunk) {
  if (absl::Status first = CheckNotBegun(); !first.ok()) return first;
  if (absl::Status follows = reports_.Expect(chunk); !follows.ok()) return follows;
  if (absl::Status taken = disk_.snapshots->Receive(chunk); !taken.ok()) return taken;
  if (chunk.end() < chunk.snapshot.bytes) return absl::OkStatus();
  auto machine = disk_.snapshots->Install(chunk.snapshot);
  if (!machine.ok()) return machine.status();
  snapshot_ = chunk.snapshot;
  machine_ = *std::move(machine);
  return absl::OkStatus();
}

absl::Status RecordedNode::Begin() {
  if (absl::Status good = Check(start_); !good.ok()) return good;
  absl::StatusOr<storage::RecordReplay::Result> replayed = records_.Finish(snapshot_);
  if (!replayed.ok()) return replayed.status();
  if (replayed->reset)
    return absl::DataLossError("the log does not continue the snapshot before it");
  replayed->recovered.machine = std::move(machine_);
  server_ = std::make_unique<server::Server>(start_.options, start_.parameters,
                                             std::move(replayed->recovered), start_.now);
  return absl::OkStatus();
}

absl::Status RecordedNode::Install(server::Input* input) {
  auto* const installed = std::get_if<server::SnapshotReceived>(input);
  if (installed == nullptr || !installed->problem.empty()) return absl::OkStatus();
  auto machine = disk_.snapshots->Install(installed->snapshot);
  if (!machine.ok()) return machine.status();
  installed->machine = *std::move(machine);
  return absl::OkStatus();
}

absl::Status RecordedNode::Step(StepInputs step) {
  if (server_ == nullptr) {
    if (absl::Status begun = Begin(); !begun.ok()) return begun;
  }
  if (absl::Status in_order = CheckTime(now_, step.now); !in_order.ok()) return in_order;
  now_ = step.now;
  for (server::Input& input : step.inputs) {
    if (absl::Status taken = reports_.Take(input); !taken.ok()) return taken;
    if (absl::Status installed = Install(&input); !installed.ok()) return installed;
  }
  const server::Output& output = server_->Step(step.now, absl::MakeSpan(step.inputs));
  output_.clear();
  AppendOutput(name_, output, &output_, format_);
  if (absl::Status asked = reports_.Expect(output); !asked.ok()) return asked;
  for (const raft::SnapshotChunk& chunk : output.snapshot_chunks) {
    if (absl::Status taken = disk_.snapshots->Receive(chunk); !taken.ok()) return taken;
  }
  return absl::OkStatus();
}

}  // namespace tidemark::recording
