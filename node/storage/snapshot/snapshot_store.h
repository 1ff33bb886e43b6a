// A node's snapshots on disk: the installed one, the one being created and the one being received.
// The node restarts from the installed one, whether it created or received it. README.md describes
// the format.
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

  // --- Creating a snapshot ---
  // Begins to write `snapshot`, whose size and checksum are not known yet. Drops an unfinished one.
  virtual absl::Status BeginSnapshot(const raft::Snapshot& snapshot) = 0;
  // Adds the next bytes of the state, as encoded by wire::AppendStatePart. They are written
  // compressed.
  virtual absl::Status AppendState(std::string_view state) = 0;
  // Installs the new snapshot atomically: after a crash, either it or the previous one is there,
  // complete. Returns it with its size and checksum. If a later snapshot has been installed in the
  // meantime, that one stays and is returned.
  virtual absl::StatusOr<raft::Snapshot> FinishSnapshot() = 0;
  // Drops the unfinished snapshot, if there is one.
  virtual void AbandonSnapshot() = 0;

  // --- Sending a snapshot ---
  // Returns a chunk of the snapshot's file; the last one may be short. Errors: NotFound (the
  // snapshot is gone), DataLoss (the file is damaged, detected at the last chunk). After DataLoss,
  // Finish replaces the file even if the new snapshot has the same index.
  virtual absl::StatusOr<raft::SnapshotChunk> ReadChunk(const raft::SnapshotRead& read) = 0;
  // Keeps `snapshots` readable until the next call, even when newer ones are installed. This has no
  // effect on a snapshot that is already gone. Low disk space or a restart can still drop them.
  virtual void RetainForTransfer(std::vector<raft::Snapshot> snapshots) = 0;
  // Reads committed log entries from the disk, starting at index `first_index`; see EntryReader.
  // Errors here are not fatal.
  virtual absl::StatusOr<raft::EntryBatch> ReadEntries(Index first_index) = 0;

  // --- Receiving a snapshot ---
  // Writes a chunk of a snapshot that another node sends. A chunk at offset zero starts a new
  // snapshot and drops an unfinished one. Chunks must come in order and without gaps (asserted).
  virtual absl::Status ReceiveChunk(const raft::SnapshotChunk& chunk) = 0;
  // Limits the memory used to load a snapshot while it is still being received, that is, before
  // InstallReceived. There is no limit by default.
  virtual void SetSpareMemory(uint64_t bytes) = 0;
  // Returns the memory used so far to load the snapshot being received. Any thread may call this.
  virtual uint64_t loading_bytes() const { return 0; }
  // Call this after receiving the snapshot's last chunk. Returns whether the loaded snapshot fits
  // within the limit set by SetSpareMemory. If it does not fit, the file is also checked against
  // the sender's checksum and synced. Returns the same errors as InstallReceived.
  virtual absl::StatusOr<bool> FitsInMemory(const raft::Snapshot& snapshot) = 0;
  // Call this after the last chunk. Verifies the received snapshot, installs it like
  // FinishSnapshot, and returns its state. Returns DataLoss, and removes the file, if the contents
  // are not what the sender announced.
  virtual absl::StatusOr<std::shared_ptr<kv::StateMachine>> InstallReceived(
      const raft::Snapshot& snapshot) = 0;
  // Drops the partly received snapshot and its loaded state, if any. Its remaining chunks get
  // ResourceExhausted, so that the sender starts over.
  virtual void AbandonReceived() = 0;
};

}  // namespace tidemark::storage

#endif  // TIDEMARK_NODE_STORAGE_SNAPSHOT_SNAPSHOT_STORE_H_
