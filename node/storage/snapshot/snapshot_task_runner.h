// Executes a node's snapshot requests (server::Output) on a SnapshotStore, and produces the results
// (server::Input). Every program that runs a node uses this.
#ifndef TIDEMARK_NODE_STORAGE_SNAPSHOT_SNAPSHOT_TASK_RUNNER_H_
#define TIDEMARK_NODE_STORAGE_SNAPSHOT_SNAPSHOT_TASK_RUNNER_H_

#include <memory>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "absl/status/status.h"
#include "node/raft/snapshot.h"
#include "node/server/io.h"
#include "node/storage/snapshot/snapshot_store.h"

namespace tidemark::storage {

// A serialized SnapshotSlice, that is, one batch of a snapshot. It owns its bytes, because the
// state may change before the batch is written.
struct EncodedSlice {
  raft::Snapshot snapshot;
  bool is_first = false;
  bool is_last = false;
  bool is_abandoned = false;
  std::string state;
};
EncodedSlice EncodeSlice(const server::SnapshotSlice& slice);

// A task that names the snapshots being sent to other nodes, so that they stay readable.
struct RetainSnapshotsTask {
  std::vector<raft::Snapshot> snapshots;
};

// A task that only destroys an old state machine.
struct DestroyStateTask {
  std::shared_ptr<kv::StateMachine> state;
};

// A task that discards the partly received snapshot, because the rest is no longer expected.
struct AbandonTransferTask {};

// A task that limits the memory for loading a snapshot while it is being received.
struct SetSpareMemoryTask {
  uint64_t bytes = 0;
};

using SnapshotTask = std::variant<EncodedSlice, raft::SnapshotChunk, raft::SnapshotRead,
                                  raft::LogRead, RetainSnapshotsTask, DestroyStateTask,
                                  AbandonTransferTask, SetSpareMemoryTask, server::LoadDecision>;

// Executes snapshot tasks in the given order, and appends their results to `results`:
// - For the last slice of the node's own snapshot: SnapshotTaken, which has no snapshot if the disk
//   was full. The caller sends SliceAccepted, because it knows how many slices wait.
// - For each received chunk: ChunkWritten, and after the last one also SnapshotReceived. If the
//   disk was full, that chunk and all later ones are refused, each by its own ChunkWritten, until
//   the snapshot starts again. If the disk was too full to install the snapshot, a second
//   ChunkWritten says so. If the snapshot's state does not fit into the spare memory,
//   SnapshotStored is appended instead of SnapshotReceived.
// - For a LoadDecision with `should_load` set: SnapshotReceived.
// - For each read: SnapshotChunkRead or LogEntriesRead.
// - For the other tasks: nothing.
class SnapshotTaskRunner {
 public:
  // `store` must outlive this object.
  explicit SnapshotTaskRunner(SnapshotStore* store) : store_(store) {}

  // Executes `task`. Returns only fatal file system errors; a full disk is not one of them.
  absl::Status RunTask(const SnapshotTask& task, std::vector<server::Input>* results);

 private:
  absl::Status Execute(const EncodedSlice& slice, std::vector<server::Input>* results);
  absl::Status Execute(const raft::SnapshotChunk& chunk, std::vector<server::Input>* results);
  absl::Status Execute(const raft::SnapshotRead& read, std::vector<server::Input>* results);
  absl::Status Execute(const raft::LogRead& read, std::vector<server::Input>* results);
  absl::Status Execute(const RetainSnapshotsTask& retain_task, std::vector<server::Input>* results);
  absl::Status Execute(const AbandonTransferTask& abandon_task,
                       std::vector<server::Input>* results);
  absl::Status Execute(const SetSpareMemoryTask& memory_task, std::vector<server::Input>* results);
  absl::Status Execute(const server::LoadDecision& decision, std::vector<server::Input>* results);
  static absl::Status Execute(const DestroyStateTask& /*destroy_task*/,
                              std::vector<server::Input>* /*results*/) {
    return absl::OkStatus();
  }
  absl::Status WriteSlice(const EncodedSlice& slice);
  absl::Status InstallIfFitsInMemory(const raft::Snapshot& snapshot,
                                     std::vector<server::Input>* results);
  void RefuseChunks(const raft::Snapshot& snapshot, std::vector<server::Input>* results);

  SnapshotStore* store_;
  bool ran_out_of_space_ = false;  // the disk filled up during the current snapshot
  std::optional<raft::Snapshot> finished_snapshot_;  // until it is reported
  std::optional<raft::Snapshot> refused_snapshot_;  // an incoming snapshot whose chunks are refused
  // A received snapshot that exceeds the spare memory. The node has not yet decided whether to load
  // it.
  std::optional<raft::Snapshot> awaiting_load_decision_;
};

}  // namespace tidemark::storage

#endif  // TIDEMARK_NODE_STORAGE_SNAPSHOT_SNAPSHOT_TASK_RUNNER_H_
