#include "node/storage/snapshot/snapshot_draft.h"

#include <utility>

namespace tidemark::storage {
namespace {

// The snapshot file is synced after this many bytes, so that the log's fdatasync never waits behind
// more. Syncing more often would make snapshots too slow on a slow disk.
constexpr uint64_t kSyncEveryBytes = uint64_t{2} << 20;
// Writeback is started every this many bytes, so that disk writes overlap with encoding.
constexpr uint64_t kPartBytes = uint64_t{256} << 10;

uint64_t WholeParts(uint64_t bytes) { return bytes - bytes % kPartBytes; }

}  // namespace

absl::StatusOr<SnapshotDraft> SnapshotDraft::Create(FileSystem* file_system,
                                                    const std::string& path) {
  absl::StatusOr<std::unique_ptr<File>> file = file_system->Open(path, FileSystem::Mode::kCreate);
  if (!file.ok()) return file.status();
  return SnapshotDraft(*std::move(file));
}

absl::Status SnapshotDraft::Append(std::string_view bytes) {
  if (absl::Status put = file_->WriteAt(bytes_, bytes); !put.ok()) return put;
  const uint64_t started = WholeParts(bytes_);
  bytes_ += bytes.size();
  if (WholeParts(bytes_) > started) file_->StartWriting(started, WholeParts(bytes_) - started);
  checksum_.Add(bytes);
  unsynced_ += bytes.size();
  if (unsynced_ < kSyncEveryBytes) return absl::OkStatus();
  unsynced_ = 0;
  return file_->SyncData();
}

}  // namespace tidemark::storage
