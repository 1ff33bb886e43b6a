// A file that is being filled with zeros and will become a segment. Writing to it later needs no
// further disk space and does not change the file's length.
#ifndef TIDEMARK_NODE_STORAGE_WAL_PREPARED_FILE_H_
#define TIDEMARK_NODE_STORAGE_WAL_PREPARED_FILE_H_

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
  // Opens the file, or creates it. What it already contains is overwritten, even zeros, because
  // they may not have disk space allocated yet. `size` is the size that it will have when complete.
  static absl::StatusOr<PreparedFile> Open(FileSystem* file_system, const std::string& path,
                                           uint64_t size);

  const std::string& path() const { return file_->path(); }
  // How many zeros at the beginning of the file are on disk.
  uint64_t ready() const { return ready_; }
  // The same, including the zeros that are not synced yet.
  uint64_t written() const { return written_; }
  bool complete() const { return ready_ == size_; }
  // Whether the remaining zeros have their disk space already.
  bool preallocated() const { return preallocated_; }

  // Zeros that are only allocated cost next to nothing, but then each sync of what replaces them
  // has to write the file's metadata too.
  enum class Fill { kWrite, kAllocateIfPossible };

  // Prepares the next part. After ResourceExhausted this may be called again later.
  absl::Status Prepare(Fill fill = Fill::kWrite);
  // Prepares everything. Returns ResourceExhausted if the disk is full.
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
  bool is_empty_ = false;  // only an empty file is allocated: fallocate keeps old contents
  bool preallocated_ = false;
};

}  // namespace tidemark::storage

#endif  // TIDEMARK_NODE_STORAGE_WAL_PREPARED_FILE_H_
