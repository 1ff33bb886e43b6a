// Carries out a node's requests that concern snapshots (server::Output) on a SnapshotStore, and
// produces the answers for the node (server::Input). All hosts of a node use this.
#ifndef TIDEMARK_NODE_STORAGE_SNAPSHOT_SNAPSHOT_WORK_H_
#define TIDEMARK_NODE_STORAGE_SNAPSHOT_SNAPSHOT_WORK_H_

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

// A StateSlice whose parts are encoded, because the state that the parts refer to may be gone when
// the slice is written.
struct EncodedSlice {
  raft::Snapshot snapshot;
  bool first = false;
  bool last = false;
  bool abandoned = false;
  std::string state;
};
EncodedSlice Encode(const server::StateSlice& slice);

// The snapshots that are being sent now.
struct KeptSnapshots {
  std::vector<raft::Snapshot> snapshots;
};

// A state that is freed with its task.
struct ReplacedState {
  std::shared_ptr<kv::StateMachine> state;
};

// The rest of the snapshot that is being received is not expected any more.
struct AbandonedTransfer {};

// See SnapshotStore::SetSpareMemory.
struct SpareMemory {
  uint64_t bytes = 0;
};

using SnapshotTask = std::variant<EncodedSlice, raft::SnapshotPiece, raft::SnapshotRead,
                                  raft::LogRead, KeptSnapshots, ReplacedState, AbandonedTransfer,
                                  SpareMemory, server::LoadDecision>;

// Carries out tasks in the given order. Appends the following inputs for the node to `news`:
// - For the last slice: SnapshotTaken, which has no snapshot if there was no room for one of the
//   slices. SliceAccepted is left to the caller, who knows how many slices are waiting.
// - For each piece: PieceWritten, and after the last piece also SnapshotReceived. If there was no
//   room for a piece, that piece and all later ones are refused, each by its own PieceWritten,
//   until the snapshot starts again. If there was no room to install the snapshot, a second
//   PieceWritten says so. If the snapshot's state does not fit into the spare memory,
//   SnapshotStored is appended instead of SnapshotReceived.
// - For a LoadDecision with `load` set: SnapshotReceived.
// - For each read: SnapshotBytes or LogEntries.
// - For the other tasks: nothing.
class SnapshotWork {
 public:
  // `store` must outlive this object.
  explicit SnapshotWork(SnapshotStore* store) : store_(store) {}

  // Returns an error only for errors of the file system other than a full disk. Such an error is
  // final.
  absl::Status Do(const SnapshotTask& task, std::vector<server::Input>* news);

 private:
  absl::Status DoOne(const EncodedSlice& slice, std::vector<server::Input>* news);
  absl::Status DoOne(const raft::SnapshotPiece& piece, std::vector<server::Input>* news);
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
  void RefusePieces(const raft::Snapshot& snapshot, std::vector<server::Input>* news);

  SnapshotStore* store_;
  bool no_room_ = false;                   // for the snapshot that is being taken
  std::optional<raft::Snapshot> taken_;    // set by its last slice
  std::optional<raft::Snapshot> refused_;  // there was no room for its pieces
  // A snapshot that has been received completely. The node has not yet decided whether to load it.
  std::optional<raft::Snapshot> stored_;
};

}  // namespace tidemark::storage

#endif  // TIDEMARK_NODE_STORAGE_SNAPSHOT_SNAPSHOT_WORK_H_
