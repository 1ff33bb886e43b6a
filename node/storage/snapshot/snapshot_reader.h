// Reads the serialized state from a snapshot file. Each block is verified before it is returned,
// and the whole state at the end.
#ifndef TIDEMARK_NODE_STORAGE_SNAPSHOT_SNAPSHOT_READER_H_
#define TIDEMARK_NODE_STORAGE_SNAPSHOT_SNAPSHOT_READER_H_

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "node/raft/snapshot.h"
#include "node/storage/files/file_system.h"
#include "node/storage/snapshot/snapshot_checksum.h"
#include "node/storage/snapshot/snapshot_format.h"
#include "node/storage/wal/segment.h"
#include "zstd.h"

namespace tidemark::storage {

// Errors: DataLoss (damage; names file and offset), FailedPrecondition (another format), and those
// of the file system. The reader must not be used after an error or after the end.
class SnapshotReader {
 public:
  using HeaderDecoder = absl::StatusOr<raft::Snapshot> (*)(std::string_view header);

  // Opens the file and reads its header with `decode`. File formats differ in the header, but not
  // in the block layout.
  static absl::StatusOr<SnapshotReader> Open(FileSystem* file_system, const std::string& path,
                                             HeaderDecoder decode = DecodeSnapshotHeader);

  // Returns the next bytes of the state, which are valid until the next call. Returns nullopt if
  // there are no more and the file ends where it should.
  absl::StatusOr<std::optional<std::string_view>> Next();

  // Tells the reader that the file has grown to `size` bytes.
  void Grow(uint64_t size) { size_ = size; }
  uint64_t unread() const { return size_ - next_; }

  // The offset of the block that Next returned last.
  uint64_t block_at() const { return block_at_; }
  // Swaps the bytes that Next returned last into `state`, and reuses its old buffer for the next
  // block.
  void TakeState(std::string* state) { state_.swap(*state); }

  // The snapshot's metadata from the file header. Size and checksum are zero until the whole file
  // has been read.
  const raft::Snapshot& snapshot() const { return snapshot_; }

  // REQUIRES: the file was opened with DecodeSnapshotHeader.
  SnapshotTime time() const { return DecodeSnapshotTime(header_); }

  // Returns a DataLoss error that names the file and the offset of the current block.
  absl::Status Damaged(std::string_view what) const {
    return DamageAt(file_->path(), block_at_, what);
  }

 private:
  struct Free {
    void operator()(ZSTD_DCtx* context) const { ZSTD_freeDCtx(context); }
  };

  SnapshotReader(std::unique_ptr<File> file, uint64_t size);
  absl::Status ReadHeader(HeaderDecoder decode);
  absl::Status ReadFrame(BlockFrame* frame);
  absl::Status ReadPayload(const BlockFrame& frame);
  absl::Status Unpack(const BlockFrame& frame);
  absl::Status CheckEnd();
  // Appends the next `bytes` bytes of the file to `to`.
  absl::Status Take(size_t bytes, std::string* to);

  std::unique_ptr<File> file_;
  uint64_t size_;
  uint64_t block_at_ = 0;
  uint64_t next_ = 0;  // how much of the file has been read
  RunningChecksum checksum_;
  std::string header_;
  raft::Snapshot snapshot_;
  std::unique_ptr<ZSTD_DCtx, Free> context_;
  std::string payload_;
  std::string state_;
  SnapshotEnd seen_;
  RunningChecksum state_checksum_;
};

}  // namespace tidemark::storage

#endif  // TIDEMARK_NODE_STORAGE_SNAPSHOT_SNAPSHOT_READER_H_
