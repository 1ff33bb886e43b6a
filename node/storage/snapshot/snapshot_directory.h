// A SnapshotStore in a node's directory.
#ifndef TIDEMARK_NODE_STORAGE_SNAPSHOT_SNAPSHOT_DIRECTORY_H_
#define TIDEMARK_NODE_STORAGE_SNAPSHOT_SNAPSHOT_DIRECTORY_H_

#include <atomic>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "node/kv/state_machine.h"
#include "node/raft/snapshot.h"
#include "node/storage/files/file_system.h"
#include "node/storage/snapshot/snapshot_checksum.h"
#include "node/storage/snapshot/snapshot_draft.h"
#include "node/storage/snapshot/snapshot_load.h"
#include "node/storage/snapshot/snapshot_store.h"
#include "node/storage/snapshot/snapshot_writer.h"
#include "node/storage/snapshot/wall_clock.h"
#include "node/storage/wal/read_entries.h"

namespace tidemark::storage {

class SnapshotDirectory final : public SnapshotStore {
 public:
  // `file_system` must outlive this object. The directory must not contain incomplete snapshots.
  SnapshotDirectory(FileSystem* file_system, std::string directory, WallClock wall_clock)
      : file_system_(file_system), directory_(std::move(directory)), wall_clock_(wall_clock) {}

  // Opens a snapshot that has just been renamed to its final name, and removes the other snapshots.
  // Also called at startup, in case the process was killed before removing them.
  absl::Status SettleOn(const raft::Snapshot& installed);
  // The installed snapshot's size in bytes, which other threads may read.
  std::shared_ptr<const std::atomic<uint64_t>> installed_bytes() const { return installed_bytes_; }

  absl::Status Begin(const raft::Snapshot& snapshot) override;
  absl::Status Add(std::string_view state) override;
  absl::StatusOr<raft::Snapshot> Finish() override;
  void Abandon() override;

  absl::StatusOr<raft::SnapshotChunk> Read(const raft::SnapshotRead& read) override;
  void Keep(std::vector<raft::Snapshot> snapshots) override;
  absl::StatusOr<raft::SentEntries> ReadEntries(Index first) override {
    return entries_.Read(first);
  }

  absl::Status Receive(const raft::SnapshotChunk& chunk) override;
  void SetSpareMemory(uint64_t bytes) override { spare_memory_ = bytes; }
  uint64_t loading_bytes() const override { return loading_bytes_; }
  absl::StatusOr<bool> Fits(const raft::Snapshot& snapshot) override;
  absl::StatusOr<std::shared_ptr<kv::StateMachine>> Install(
      const raft::Snapshot& snapshot) override;
  void AbandonReceived() override;

 private:
  struct Installed {
    raft::Snapshot snapshot;
    std::unique_ptr<File> file;
    RunningChecksum checksum;  // covers the file's first `checked` bytes
    uint64_t checked = 0;
    bool damaged = false;
  };
  struct Receiving {
    raft::Snapshot snapshot;
    SnapshotDraft draft;
    std::unique_ptr<SnapshotLoader> loader;  // builds the state while the snapshot's chunks arrive
  };
  // A snapshot that was dropped while it was being received, and why. More of its chunks may still
  // arrive.
  struct Dropped {
    raft::Snapshot snapshot;
    absl::Status why;
  };

  std::string PathOf(std::string_view name) const;
  bool HasOneAsLate(const raft::Snapshot& snapshot) const;
  absl::Status Adopt(const raft::Snapshot& installed);
  void CloseFormer();
  // Closes the previous snapshot if a new one of about `bytes` might need its disk space. A
  // snapshot that is being sent stays open.
  void MakeRoomFor(uint64_t bytes);
  bool Wants(const raft::Snapshot& snapshot) const;
  Installed* Find(const raft::Snapshot& snapshot);
  static absl::Status ReadChecked(Installed* from, raft::SnapshotChunk* chunk);
  // Replaces the installed snapshot by the file `draft`, which must be complete and on disk.
  absl::Status PutInPlace(const char* draft, const raft::Snapshot& snapshot);
  // Removes the incomplete file `draft` if `why` is a full disk or damage. On a full disk, also
  // closes older snapshots to free space for a retry. Returns `why`, or the error from the removal.
  absl::Status Drop(const char* draft, const absl::Status& why);

  absl::StatusOr<SnapshotWriter*> Taking();
  absl::Status DropTaking(const absl::Status& why);
  absl::StatusOr<raft::Snapshot> FinishTaking();

  absl::Status BeginReceiving(const raft::Snapshot& snapshot);
  absl::Status DropReceiving(const absl::Status& why);
  absl::StatusOr<std::shared_ptr<kv::StateMachine>> LoadReceived() const;
  absl::Status KeepReceived();

  FileSystem* file_system_;
  std::string directory_;
  WallClock wall_clock_;
  EntryReader entries_{file_system_, directory_};
  std::optional<Installed> installed_;
  std::shared_ptr<std::atomic<uint64_t>> installed_bytes_ =
      std::make_shared<std::atomic<uint64_t>>();
  // The previously installed snapshot, already unlinked. It stays open so that a transfer to
  // another node need not restart, but may be given up to free disk space.
  std::optional<Installed> former_;
  // `wanted_` lists the snapshots that are being sent to other nodes. `kept_` keeps their files
  // open once they are no longer in `installed_` or `former_`.
  std::vector<raft::Snapshot> wanted_;
  std::vector<Installed> kept_;
  std::optional<SnapshotWriter> taking_;
  absl::Status taking_dropped_;
  // Declared before `receiving_`, whose loader writes to it.
  std::atomic<uint64_t> loading_bytes_ = 0;
  std::optional<Receiving> receiving_;
  std::optional<Dropped> receiving_dropped_;
  uint64_t spare_memory_ = UINT64_MAX;
};

}  // namespace tidemark::storage

#endif  // TIDEMARK_NODE_STORAGE_SNAPSHOT_SNAPSHOT_DIRECTORY_H_
