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

  // Opens the file and reads its header with `decode_header`. File formats differ in the header,
  // but not in the block layout.
  static absl::StatusOr<SnapshotReader> Open(FileSystem* file_system, const std::string& path,
                                             HeaderDecoder decode_header = DecodeSnapshotHeader);

  // Returns the next bytes of the state, which are valid until the next call. Returns nullopt if
  // there are no more and the file ends where it should.
  absl::StatusOr<std::optional<std::string_view>> NextBlock();

  // Tells the reader that the file has grown to `size` bytes.
  void SetFileSize(uint64_t size) { file_size_ = size; }
  uint64_t unread_bytes() const { return file_size_ - read_offset_; }

  // The offset of the block that NextBlock returned last.
  uint64_t block_offset() const { return block_offset_; }
  // Swaps the bytes that NextBlock returned last into `state`, and reuses its old buffer for the
  // next block.
  void SwapOutBlock(std::string* state) { decompressed_block_.swap(*state); }

  // The snapshot's metadata from the file header. Size and checksum are zero until the whole file
  // has been read.
  const raft::Snapshot& snapshot() const { return snapshot_; }

  // REQUIRES: the file was opened with DecodeSnapshotHeader.
  SnapshotTime time() const { return DecodeSnapshotTime(header_); }

  // Returns a DataLoss error that names the file and the offset of the current block.
  absl::Status BlockDamageError(std::string_view problem) const {
    return DamageError(file_->path(), block_offset_, problem);
  }

 private:
  struct ContextDeleter {
    void operator()(ZSTD_DCtx* context) const { ZSTD_freeDCtx(context); }
  };

  SnapshotReader(std::unique_ptr<File> file, uint64_t size);
  absl::Status ReadHeader(HeaderDecoder decode_header);
  absl::Status ReadFrame(BlockFrame* frame);
  absl::Status ReadPayload(const BlockFrame& frame);
  absl::Status Decompress(const BlockFrame& frame);
  absl::Status CheckFooter();
  // Appends the next `bytes` bytes of the file to `to`.
  absl::Status ReadBytes(size_t bytes, std::string* to);

  std::unique_ptr<File> file_;
  uint64_t file_size_;
  uint64_t block_offset_ = 0;
  uint64_t read_offset_ = 0;  // how much of the file has been read
  RunningChecksum file_checksum_;
  std::string header_;
  raft::Snapshot snapshot_;
  std::unique_ptr<ZSTD_DCtx, ContextDeleter> zstd_context_;
  std::string payload_;
  std::string decompressed_block_;
  SnapshotFooter computed_footer_;
  RunningChecksum state_checksum_;
};

}  // namespace tidemark::storage

#endif  // TIDEMARK_NODE_STORAGE_SNAPSHOT_SNAPSHOT_READER_H_
