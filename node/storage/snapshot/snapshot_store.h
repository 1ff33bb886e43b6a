// The snapshots of a node on disk: the installed one, the one being taken and the one being
// received. The installed one is what the node would start from, whether it has taken that itself
// or was sent it. README.md describes the format.
#ifndef TIDEMARK_NODE_STORAGE_SNAPSHOT_SNAPSHOT_STORE_H_
#define TIDEMARK_NODE_STORAGE_SNAPSHOT_SNAPSHOT_STORE_H_

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "node/kv/state_machine.h"
#include "node/raft/messages.h"
#include "node/raft/snapshot.h"

namespace tidemark::storage {

// Not thread-safe, but a LogStore may be used in another thread at the same time. Errors are those
// of file_system.h. After ResourceExhausted the snapshot that was being taken or received has been
// removed, and may be started again. After any other error of the file system the node must stop.
class SnapshotStore {
 public:
  virtual ~SnapshotStore() = default;

  // --- Taking one -------------------------------------------------------------------------------
  // Begins to write `snapshot`, whose size and checksum are not known yet. Drops an unfinished one.
  virtual absl::Status Begin(const raft::Snapshot& snapshot) = 0;
  // Adds the next bytes of the state, as encoded by wire::AppendStatePart. They are written
  // compressed.
  virtual absl::Status Add(std::string_view state) = 0;
  // Installs the snapshot: after a crash either it or the previous one is there, complete. Returns
  // it with its size and checksum. If a later snapshot has been installed in the meantime, that one
  // stays and is returned.
  virtual absl::StatusOr<raft::Snapshot> Finish() = 0;
  // Drops the unfinished snapshot, if there is one.
  virtual void Abandon() = 0;

  // --- Sending one ------------------------------------------------------------------------------
  // Returns a part of the file; fewer bytes than requested at its end. NotFound: the snapshot is no
  // longer here. DataLoss: its file is damaged, which shows at the last piece. Finish replaces such
  // a file even by a snapshot of the same index.
  virtual absl::StatusOr<raft::SnapshotPiece> Read(const raft::SnapshotRead& read) = 0;
  // Those of `snapshots` that can be read now stay readable until the next call, even if others are
  // installed. Only a full disk or a restart ends this.
  virtual void Keep(std::vector<raft::Snapshot> snapshots) = 0;
  // Returns a part of the log that continues a snapshot, as an EntryReader does. No error of
  // this is final.
  virtual absl::StatusOr<raft::SentEntries> ReadEntries(Index first) = 0;

  // --- Being sent one ---------------------------------------------------------------------------
  // Writes a piece of a snapshot that another node sends. A piece at offset zero starts a new
  // snapshot and drops an unfinished one. The pieces of a snapshot must come in order and without
  // gaps (asserted).
  virtual absl::Status Receive(const raft::SnapshotPiece& piece) = 0;
  // Limits the memory used to load a snapshot while it is still being received, that is, before
  // Install. There is no limit by default.
  virtual void SetSpareMemory(uint64_t bytes) = 0;
  // The memory that this load takes now. Any thread may call this.
  virtual uint64_t loading_bytes() const { return 0; }
  // Call this after receiving the snapshot's last piece. Returns whether the loaded snapshot fits
  // within the limit set by SetSpareMemory. If it does not fit, the file is also checked against
  // the sender's checksum and synced. Returns the same errors as Install.
  virtual absl::StatusOr<bool> Fits(const raft::Snapshot& snapshot) = 0;
  // Call this after the last piece. Verifies the snapshot, installs it like Finish, and returns its
  // state. DataLoss: its contents are not what the sender announced; it has been removed.
  virtual absl::StatusOr<std::shared_ptr<kv::StateMachine>> Install(
      const raft::Snapshot& snapshot) = 0;
  // Drops the unfinished snapshot and its state, if there is one. Its further pieces are refused
  // with ResourceExhausted, so that a sender starts again.
  virtual void AbandonReceived() = 0;
};

}  // namespace tidemark::storage

#endif  // TIDEMARK_NODE_STORAGE_SNAPSHOT_SNAPSHOT_STORE_H_
