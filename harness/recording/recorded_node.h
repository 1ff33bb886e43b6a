// Re-executes one recorded node process: loads its initial data, and replays its steps.
#ifndef TIDEMARK_HARNESS_RECORDING_RECORDED_NODE_H_
#define TIDEMARK_HARNESS_RECORDING_RECORDED_NODE_H_

#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "common/base/time.h"
#include "harness/recording/disk_completion_validator.h"
#include "node/kv/state_machine.h"
#include "node/raft/snapshot.h"
#include "node/raft/types.h"
#include "node/recorder/codec.h"
#include "node/server/records.h"
#include "node/server/server.h"
#include "node/storage/node_storage.h"
#include "node/storage/wal/record_replay.h"

namespace tidemark::recording {

// Replays one recorded node process. Methods return DataLoss, saying what was expected, for input
// that no node would record.
class RecordedNode {
 public:
  RecordedNode(NodeId name, recorder::ServerStart start);

  // Loads a chunk of the snapshot, or a log record, that the node had at startup. Call before the
  // first step.
  absl::Status LoadInitial(const raft::SnapshotChunk& chunk);
  absl::Status LoadInitial(const server::Record& record);

  absl::Status Step(recorder::StepInputs step);
  // Returns the last step's encoded output, including the leading PartType byte.
  std::string_view output() const { return output_; }

 private:
  absl::Status CheckNotStarted() const;
  absl::Status StartServer();
  // If `input` reports a received snapshot, loads the snapshot's state machine and stores it in
  // `input`.
  absl::Status InstallReceivedSnapshot(server::Input* input);

  const NodeId name_;
  const recorder::ServerStart start_;
  storage::NodeStorage disk_;  // stores the snapshots that the node received
  storage::RecordReplay record_replay_;
  std::optional<raft::Snapshot> initial_snapshot_;
  std::shared_ptr<kv::StateMachine> initial_machine_;
  DiskCompletionValidator disk_validator_;
  std::unique_ptr<server::Server> server_;  // null until the first step
  Time now_;
  std::string output_;
};

}  // namespace tidemark::recording

#endif  // TIDEMARK_HARNESS_RECORDING_RECORDED_NODE_H_
