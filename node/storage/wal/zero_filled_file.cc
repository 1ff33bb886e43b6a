#include "node/storage/wal/zero_filled_file.h"

#include <algorithm>
#include <cstddef>
#include <string_view>

#include "common/base/assert.h"
#include "node/storage/wal/segment.h"

namespace tidemark::storage {
namespace {

constexpr uint64_t kPartBytes = uint64_t{64} << 10;
// Writeback is started every this many bytes. Smaller requests cost more CPU time, and larger ones
// can delay the log's syncs.
constexpr uint64_t kWritebackEveryBytes = 4 * kPartBytes;
constexpr uint64_t kSyncEveryBytes = uint64_t{16} << 20;

std::string_view Zeros(uint64_t bytes) {
  static const auto* const zeros = new std::string(kPartBytes, '\0');
  TM_ASSERT(bytes <= kPartBytes);
  return std::string_view(*zeros).substr(0, bytes);
}

}  // namespace

absl::StatusOr<ZeroFilledFile> ZeroFilledFile::Open(FileSystem* file_system,
                                                    const std::string& path, uint64_t size) {
  TM_ASSERT(size > 0 && size % kBlockBytes == 0);
  const auto mode =
      file_system->Exists(path) ? FileSystem::OpenMode::kReadWrite : FileSystem::OpenMode::kCreate;
  absl::StatusOr<std::unique_ptr<File>> file = file_system->Open(path, mode);
  if (!file.ok()) return file.status();
  ZeroFilledFile zero_filled(file_system, *std::move(file), size);
  absl::StatusOr<uint64_t> existing_size = zero_filled.file_->Size();
  if (!existing_size.ok()) return existing_size.status();
  zero_filled.is_empty_ = *existing_size == 0;
  if (*existing_size > size) {
    if (absl::Status status = zero_filled.file_->Truncate(size); !status.ok()) return status;
  }
  return zero_filled;
}

absl::Status ZeroFilledFile::FillNextPart(FillMethod method) {
  if (is_complete()) return absl::OkStatus();
  if (std::exchange(is_empty_, false) && method == FillMethod::kAllocateIfPossible) {
    absl::Status allocate_status = file_->Allocate(size_);
    if (allocate_status.ok()) {
      is_preallocated_ = true;
      written_bytes_ = size_;
      return Sync();
    }
    if (!absl::IsUnimplemented(allocate_status) && !absl::IsResourceExhausted(allocate_status)) {
      return allocate_status;
    }
  }
  if (written_bytes_ == 0) is_preallocated_ = file_system_->Preallocate(path(), size_);
  const uint64_t part_bytes = std::min(kPartBytes, size_ - written_bytes_);
  absl::Status write_status = file_->WriteAt(written_bytes_, Zeros(part_bytes));
  if (write_status.ok()) {
    written_bytes_ += part_bytes;
    if (written_bytes_ % kWritebackEveryBytes == 0) {
      file_->StartWriteback(written_bytes_ - kWritebackEveryBytes, kWritebackEveryBytes);
    }
  }
  const bool should_sync = written_bytes_ == size_ ||
                           written_bytes_ - synced_bytes_ >= kSyncEveryBytes || !write_status.ok();
  if (should_sync && written_bytes_ > synced_bytes_ &&
      (write_status.ok() || absl::IsResourceExhausted(write_status))) {
    if (absl::Status sync_status = Sync(); !sync_status.ok()) return sync_status;
  }
  return write_status;
}

absl::Status ZeroFilledFile::FillAll(FillMethod method) {
  while (!is_complete()) {
    if (absl::Status status = FillNextPart(method); !status.ok()) return status;
  }
  return absl::OkStatus();
}

// If the sync fails, for example on a full disk, the zeros since the last sync count as unwritten.
absl::Status ZeroFilledFile::Sync() {
  absl::Status sync_status = file_->SyncData();
  if (sync_status.ok()) {
    synced_bytes_ = written_bytes_;
  } else {
    written_bytes_ = synced_bytes_;
  }
  return sync_status;
}

}  // namespace tidemark::storage
