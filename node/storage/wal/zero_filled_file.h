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

class PreparedFile {
 public:
  // Opens or creates the file, which will have `size` bytes when complete. Existing contents are
  // overwritten, even zeros, because they may not have disk space allocated yet.
  static absl::StatusOr<PreparedFile> Open(FileSystem* file_system, const std::string& path,
                                           uint64_t size);

  const std::string& path() const { return file_->path(); }
  // How many zero bytes at the start of the file have been synced.
  uint64_t ready() const { return ready_; }
  // How many zeros have been written, including those not yet synced.
  uint64_t written() const { return written_; }
  bool complete() const { return ready_ == size_; }
  // Whether disk space for the whole file is already reserved.
  bool preallocated() const { return preallocated_; }

  // How to fill the file with zeros. Allocating (fallocate) is much cheaper than writing, but then
  // each later sync must write the file's metadata too.
  enum class Fill { kWrite, kAllocateIfPossible };

  // Fills the next part of the file with zeros. May be retried after ResourceExhausted.
  absl::Status Prepare(Fill fill = Fill::kWrite);
  // Fills the rest of the file with zeros. Returns ResourceExhausted if the disk is full.
  absl::Status PrepareAll(Fill fill = Fill::kWrite);

  std::unique_ptr<File> Take() && { return std::move(file_); }

 private:
  PreparedFile(FileSystem* file_system, std::unique_ptr<File> file, uint64_t size)
      : file_system_(file_system), file_(std::move(file)), size_(size) {}

  absl::Status Sync();

  FileSystem* file_system_;
  std::unique_ptr<File> file_;
  uint64_t size_;
  uint64_t written_ = 0;
  uint64_t ready_ = 0;
  // Whether the file is still empty. fallocate does not erase old contents, so it can zero-fill
  // only an empty file.
  bool is_empty_ = false;
  bool preallocated_ = false;
};

}  // namespace tidemark::storage

#endif  // TIDEMARK_NODE_STORAGE_WAL_ZERO_FILLED_FILE_H_
