// A file that is being filled with zeros and will become a log segment. Writing to it later needs
// no further disk space and does not change the file's length.
#ifndef TIDEMARK_NODE_STORAGE_WAL_ZERO_FILLED_FILE_H_
#define TIDEMARK_NODE_STORAGE_WAL_ZERO_FILLED_FILE_H_

#include <cstdint>
#include <memory>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "node/storage/files/file_system.h"

namespace tidemark::storage {

class ZeroFilledFile {
 public:
  // Opens or creates the file, which will have `size` bytes when complete. Existing contents are
  // overwritten, even zeros, because they may not have disk space allocated yet.
  static absl::StatusOr<ZeroFilledFile> Open(FileSystem* file_system, const std::string& path,
                                             uint64_t size);

  const std::string& path() const { return file_->path(); }
  // How many zero bytes at the start of the file have been synced.
  uint64_t synced_bytes() const { return synced_bytes_; }
  // How many zeros have been written, including those not yet synced.
  uint64_t written_bytes() const { return written_bytes_; }
  bool is_complete() const { return synced_bytes_ == size_; }
  // Whether disk space for the whole file is already reserved.
  bool is_preallocated() const { return is_preallocated_; }

  // How to fill the file with zeros. Allocating (fallocate) is much cheaper than writing, but then
  // each later sync must write the file's metadata too.
  enum class FillMethod { kWriteZeros, kAllocateIfPossible };

  // Fills the next part of the file with zeros. May be retried after ResourceExhausted.
  absl::Status FillNextPart(FillMethod method = FillMethod::kWriteZeros);
  // Fills the rest of the file with zeros. Returns ResourceExhausted if the disk is full.
  absl::Status FillAll(FillMethod method = FillMethod::kWriteZeros);

  std::unique_ptr<File> ReleaseFile() && { return std::move(file_); }

 private:
  ZeroFilledFile(FileSystem* file_system, std::unique_ptr<File> file, uint64_t size)
      : file_system_(file_system), file_(std::move(file)), size_(size) {}

  absl::Status Sync();

  FileSystem* file_system_;
  std::unique_ptr<File> file_;
  uint64_t size_;
  uint64_t written_bytes_ = 0;
  uint64_t synced_bytes_ = 0;
  // Whether the file is still empty. fallocate does not erase old contents, so it can zero-fill
  // only an empty file.
  bool is_empty_ = false;
  bool is_preallocated_ = false;
};

}  // namespace tidemark::storage

#endif  // TIDEMARK_NODE_STORAGE_WAL_ZERO_FILLED_FILE_H_
