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

// A serialized StateSlice, that is, one batch of a snapshot. It owns its bytes, because the state
// may change before the batch is written.
struct EncodedSlice {
  raft::Snapshot snapshot;
  bool first = false;
  bool last = false;
  bool abandoned = false;
  std::string state;
};
EncodedSlice Encode(const server::StateSlice& slice);

// A task that names the snapshots being sent to other nodes, so that they stay readable.
struct KeptSnapshots {
  std::vector<raft::Snapshot> snapshots;
};

// A task that only destroys an old state machine.
struct ReplacedState {
  std::shared_ptr<kv::StateMachine> state;
};

// A task that discards the partly received snapshot, because the rest is no longer expected.
struct AbandonedTransfer {};

// A task that limits the memory for loading a snapshot while it is being received.
struct SpareMemory {
  uint64_t bytes = 0;
};

using SnapshotTask = std::variant<EncodedSlice, raft::SnapshotChunk, raft::SnapshotRead,
                                  raft::LogRead, KeptSnapshots, ReplacedState, AbandonedTransfer,
                                  SpareMemory, server::LoadDecision>;

// Executes snapshot tasks in the given order, and appends their results to `news`:
// - For the last batch (slice) of the node's own snapshot: SnapshotTaken, which has no snapshot if
//   the disk was full. The caller sends SliceAccepted, because it knows how many batches wait.
// - For each received chunk (chunk): ChunkWritten, and after the last one also SnapshotReceived. If
//   the disk was full, that chunk and all later ones are refused, each by its own ChunkWritten,
//   until the snapshot starts again. If the disk was too full to install the snapshot, a second
//   ChunkWritten says so. If the snapshot's state does not fit into the spare memory,
//   SnapshotStored is appended instead of SnapshotReceived.
// - For a LoadDecision with `load` set: SnapshotReceived.
// - For each read: SnapshotBytes or LogEntries.
// - For the other tasks: nothing.
class SnapshotWork {
 public:
  // `store` must outlive this object.
  explicit SnapshotWork(SnapshotStore* store) : store_(store) {}

  // Executes `task`. Returns only fatal file system errors; a full disk is not one of them.
  absl::Status Do(const SnapshotTask& task, std::vector<server::Input>* news);

 private:
  absl::Status DoOne(const EncodedSlice& slice, std::vector<server::Input>* news);
  absl::Status DoOne(const raft::SnapshotChunk& chunk, std::vector<server::Input>* news);
  absl::Status DoOne(const raft::SnapshotRead& read, std::vector<server::Input>* news);
  absl::Status DoOne(const raft::LogRead& read, std::vector<server::Input>* news);
  absl::Status DoOne(const KeptSnapshots& kept, std::vector<server::Input>* news);
  absl::Status DoOne(const AbandonedTransfer& abandoned, std::vector<server::Input>* news);
  absl::Status DoOne(const SpareMemory& spare, std::vector<server::Input>* news);
  absl::Status DoOne(const server::LoadDecision& decision, std::vector<server::Input>* news);
  static absl::Status DoOne(const ReplacedState& /*replaced*/,
                            std::vector<server::Input>* /*news*/) {
    return absl::OkStatus();
  }
  absl::Status Write(const EncodedSlice& slice);
  absl::Status Install(const raft::Snapshot& snapshot, std::vector<server::Input>* news);
  void RefuseChunks(const raft::Snapshot& snapshot, std::vector<server::Input>* news);

  SnapshotStore* store_;
  bool no_space_ = false;                  // the disk filled up during the current snapshot
  std::optional<raft::Snapshot> taken_;    // the finished snapshot, until it is reported
  std::optional<raft::Snapshot> refused_;  // an incoming snapshot whose chunks are refused
  // A received snapshot that exceeds the spare memory. The node has not yet decided whether to load
  // it.
  std::optional<raft::Snapshot> stored_;
};

}  // namespace tidemark::storage

#endif  // TIDEMARK_NODE_STORAGE_SNAPSHOT_SNAPSHOT_TASK_RUNNER_H_
