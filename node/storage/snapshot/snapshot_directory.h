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
  absl::Status FinalizeInstall(const raft::Snapshot& installed);
  // The installed snapshot's size in bytes, which other threads may read.
  std::shared_ptr<const std::atomic<uint64_t>> installed_bytes() const { return installed_bytes_; }

  absl::Status BeginSnapshot(const raft::Snapshot& snapshot) override;
  absl::Status AppendState(std::string_view state) override;
  absl::StatusOr<raft::Snapshot> FinishSnapshot() override;
  void AbandonSnapshot() override;

  absl::StatusOr<raft::SnapshotChunk> ReadChunk(const raft::SnapshotRead& read) override;
  void RetainForTransfer(std::vector<raft::Snapshot> snapshots) override;
  absl::StatusOr<raft::EntryBatch> ReadEntries(Index first_index) override {
    return entry_reader_.Read(first_index);
  }

  absl::Status ReceiveChunk(const raft::SnapshotChunk& chunk) override;
  void SetSpareMemory(uint64_t bytes) override { spare_memory_bytes_ = bytes; }
  uint64_t loading_bytes() const override { return loading_bytes_; }
  absl::StatusOr<bool> FitsInMemory(const raft::Snapshot& snapshot) override;
  absl::StatusOr<std::shared_ptr<kv::StateMachine>> InstallReceived(
      const raft::Snapshot& snapshot) override;
  void AbandonReceived() override;

 private:
  struct OpenSnapshotFile {
    raft::Snapshot snapshot;
    std::unique_ptr<File> file;
    RunningChecksum checksum;  // covers the file's first `verified_bytes` bytes
    uint64_t verified_bytes = 0;
    bool is_damaged = false;
  };
  struct IncomingSnapshot {
    raft::Snapshot snapshot;
    SnapshotDraft draft;
    std::unique_ptr<SnapshotLoader> loader;  // builds the state while the snapshot's chunks arrive
  };
  // A snapshot that was dropped while it was being received, and why. More of its chunks may still
  // arrive.
  struct DroppedSnapshot {
    raft::Snapshot snapshot;
    absl::Status error;
  };

  std::string PathOf(std::string_view name) const;
  bool IsInstalledAtLeastAsNew(const raft::Snapshot& snapshot) const;
  absl::Status OpenAsInstalled(const raft::Snapshot& installed);
  void ClosePrevious();
  // Closes the previous snapshot if a new one of about `bytes` might need its disk space. A
  // snapshot that is being sent stays open.
  void FreeDiskSpaceFor(uint64_t bytes);
  bool IsBeingSent(const raft::Snapshot& snapshot) const;
  OpenSnapshotFile* FindOpenFile(const raft::Snapshot& snapshot);
  static absl::Status ReadAndVerify(OpenSnapshotFile* source, raft::SnapshotChunk* chunk);
  // Replaces the installed snapshot by the file `draft_name`, which must be complete and on disk.
  absl::Status InstallDraft(const char* draft_name, const raft::Snapshot& snapshot);
  // Removes the incomplete file `draft_name` if `error` is a full disk or damage. On a full disk,
  // also closes older snapshots to free space for a retry. Returns `error`, or the error from the
  // removal.
  absl::Status DiscardDraft(const char* draft_name, const absl::Status& error);

  absl::StatusOr<SnapshotWriter*> ActiveWriter();
  absl::Status AbortWriting(const absl::Status& error);
  absl::StatusOr<raft::Snapshot> FinishWriting();

  absl::Status BeginReceiving(const raft::Snapshot& snapshot);
  absl::Status AbortReceiving(const absl::Status& error);
  absl::StatusOr<std::shared_ptr<kv::StateMachine>> LoadReceived() const;
  absl::Status PersistReceived();

  FileSystem* file_system_;
  std::string directory_;
  WallClock wall_clock_;
  EntryReader entry_reader_{file_system_, directory_};
  std::optional<OpenSnapshotFile> installed_file_;
  std::shared_ptr<std::atomic<uint64_t>> installed_bytes_ =
      std::make_shared<std::atomic<uint64_t>>();
  // The previously installed snapshot, already unlinked. It stays open so that a transfer to
  // another node need not restart, but may be given up to free disk space.
  std::optional<OpenSnapshotFile> previous_file_;
  // `snapshots_being_sent_` lists the snapshots that are being sent to other nodes.
  // `retained_files_` keeps their files open once they are no longer in `installed_file_` or
  // `previous_file_`.
  std::vector<raft::Snapshot> snapshots_being_sent_;
  std::vector<OpenSnapshotFile> retained_files_;
  std::optional<SnapshotWriter> writer_;
  absl::Status write_error_;
  // Declared before `incoming_`, whose loader writes to it.
  std::atomic<uint64_t> loading_bytes_ = 0;
  std::optional<IncomingSnapshot> incoming_;
  std::optional<DroppedSnapshot> dropped_incoming_;
  uint64_t spare_memory_bytes_ = UINT64_MAX;
};

}  // namespace tidemark::storage

#endif  // TIDEMARK_NODE_STORAGE_SNAPSHOT_SNAPSHOT_DIRECTORY_H_
