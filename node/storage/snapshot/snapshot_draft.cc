#include "node/storage/snapshot/snapshot_draft.h"

#include <utility>

namespace tidemark::storage {
namespace {

// The snapshot file is synced after this many bytes, so that the log's fdatasync never waits behind
// more. Syncing more often would make snapshots too slow on a slow disk.
constexpr uint64_t kSyncEveryBytes = uint64_t{2} << 20;
// Writeback is started every this many bytes, so that disk writes overlap with encoding.
constexpr uint64_t kWritebackBytes = uint64_t{256} << 10;

uint64_t RoundDownToWriteback(uint64_t bytes) { return bytes - bytes % kWritebackBytes; }

}  // namespace

absl::StatusOr<SnapshotDraft> SnapshotDraft::Create(FileSystem* file_system,
                                                    const std::string& path) {
  absl::StatusOr<std::unique_ptr<File>> file =
      file_system->Open(path, FileSystem::OpenMode::kCreate);
  if (!file.ok()) return file.status();
  return SnapshotDraft(*std::move(file));
}

absl::Status SnapshotDraft::Append(std::string_view bytes) {
  if (absl::Status status = file_->WriteAt(bytes_, bytes); !status.ok()) return status;
  const uint64_t writeback_offset = RoundDownToWriteback(bytes_);
  bytes_ += bytes.size();
  if (RoundDownToWriteback(bytes_) > writeback_offset) {
    file_->StartWriteback(writeback_offset, RoundDownToWriteback(bytes_) - writeback_offset);
  }
  checksum_.Add(bytes);
  unsynced_bytes_ += bytes.size();
  if (unsynced_bytes_ < kSyncEveryBytes) return absl::OkStatus();
  unsynced_bytes_ = 0;
  return file_->SyncData();
}

}  // namespace tidemark::storage
