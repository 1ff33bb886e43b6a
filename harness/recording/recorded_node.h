// One start of a recorded node: takes the data that it began with, and does its steps again.
#ifndef TIDEMARK_HARNESS_RECORDING_RECORDED_NODE_H_
#define TIDEMARK_HARNESS_RECORDING_RECORDED_NODE_H_

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "common/base/time.h"
#include "harness/recording/disk_reports.h"
#include "node/kv/state_machine.h"
#include "node/raft/snapshot.h"
#include "node/raft/types.h"
#include "node/recorder/codec.h"
#include "node/server/records.h"
#include "node/server/server.h"
#include "node/storage/node_storage.h"
#include "node/storage/wal/record_replay.h"

namespace tidemark::recording {

// Errors are DataLoss: no node records this. The message says what was expected instead.
class RecordedNode {
 public:
  // Outputs are written in `format`, so that they can be compared with the recorded ones.
  RecordedNode(NodeId name, recorder::Start start, uint32_t format);

  // To be called before the first step.
  absl::Status Take(const raft::SnapshotPiece& piece);
  absl::Status Take(const server::Record& record);

  absl::Status Step(recorder::StepInputs step);
  // Of the last step, with its Part.
  std::string_view output() const { return output_; }

 private:
  absl::Status CheckNotBegun() const;
  absl::Status Begin();
  // Gives the node the state of a snapshot that it was sent.
  absl::Status Install(server::Input* input);

  const NodeId name_;
  const recorder::Start start_;
  const uint32_t format_;
  storage::NodeStorage disk_;  // has the snapshots that the node was sent
  storage::RecordReplay records_;
  std::optional<raft::Snapshot> snapshot_;  // that the node began with
  std::shared_ptr<kv::StateMachine> machine_;
  DiskReports reports_;
  std::unique_ptr<server::Server> server_;  // null until the first step
  Time now_;
  std::string output_;
};

}  // namespace tidemark::recording

#endif  // TIDEMARK_HARNESS_RECORDING_RECORDED_NODE_H_
