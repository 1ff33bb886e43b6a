#include "node/storage/snapshot/snapshot_reader.h"

#include <new>
#include <utility>

#include "common/base/assert.h"
#include "common/base/concat.h"

namespace tidemark::storage {

absl::StatusOr<SnapshotReader> SnapshotReader::Open(FileSystem* file_system,
                                                    const std::string& path,
                                                    HeaderDecoder decode_header) {
  absl::StatusOr<std::unique_ptr<File>> file = file_system->Open(path, FileSystem::OpenMode::kRead);
  if (!file.ok()) return file.status();
  absl::StatusOr<uint64_t> size = (*file)->Size();
  if (!size.ok()) return size.status();
  SnapshotReader reader(*std::move(file), *size);
  if (absl::Status read_status = reader.ReadHeader(decode_header); !read_status.ok()) {
    return read_status;
  }
  return reader;
}

SnapshotReader::SnapshotReader(std::unique_ptr<File> file, uint64_t size)
    : file_(std::move(file)), file_size_(size), zstd_context_(ZSTD_createDCtx()) {
  if (zstd_context_ == nullptr) throw std::bad_alloc();
}

absl::Status SnapshotReader::ReadBytes(size_t bytes, std::string* to) {
  if (bytes > file_size_ - read_offset_) {
    return BlockDamageError(Concat("the file ends at byte ", file_size_, ", ",
                                   bytes - (file_size_ - read_offset_),
                                   " bytes too early for what stands here"));
  }
  const size_t old_size = to->size();
  to->resize(old_size + bytes);
  if (absl::Status read_status = file_->ReadAt(read_offset_, bytes, to->data() + old_size);
      !read_status.ok()) {
    return read_status;
  }
  read_offset_ += bytes;
  file_checksum_.Add(std::string_view(*to).substr(old_size));
  return absl::OkStatus();
}

absl::Status SnapshotReader::ReadHeader(HeaderDecoder decode_header) {
  if (absl::Status status = ReadBytes(kSnapshotPrefixBytes, &header_); !status.ok()) return status;
  absl::StatusOr<size_t> header_bytes = SnapshotHeaderBytes(header_);
  if (!header_bytes.ok()) return BlockDamageError(std::string(header_bytes.status().message()));
  if (absl::Status status = ReadBytes(*header_bytes - header_.size(), &header_); !status.ok()) {
    return status;
  }
  absl::StatusOr<raft::Snapshot> snapshot = decode_header(header_);
  if (absl::IsFailedPrecondition(snapshot.status())) {
    return absl::FailedPreconditionError(
        Concat(file_->path(), " cannot be used: ", std::string(snapshot.status().message())));
  }
  if (!snapshot.ok()) return BlockDamageError(std::string(snapshot.status().message()));
  snapshot_ = *std::move(snapshot);
  return absl::OkStatus();
}

absl::StatusOr<std::optional<std::string_view>> SnapshotReader::NextBlock() {
  block_offset_ = read_offset_;
  BlockFrame frame;
  if (absl::Status read_status = ReadFrame(&frame); !read_status.ok()) return read_status;
  if (absl::Status read_status = ReadPayload(frame); !read_status.ok()) return read_status;
  if (frame.state_bytes == 0) {
    if (absl::Status footer_status = CheckFooter(); !footer_status.ok()) return footer_status;
    return std::nullopt;
  }
  if (absl::Status block_status = Decompress(frame); !block_status.ok()) {
    return block_status;
  }
  return std::string_view(decompressed_block_);
}

absl::Status SnapshotReader::ReadFrame(BlockFrame* frame) {
  std::string bytes;
  if (absl::Status status = ReadBytes(kBlockFrameBytes, &bytes); !status.ok()) return status;
  const std::optional<BlockFrame> decoded = DecodeBlockFrame(block_offset_, bytes);
  if (!decoded) return BlockDamageError("no block begins here");
  *frame = *decoded;
  return absl::OkStatus();
}

absl::Status SnapshotReader::ReadPayload(const BlockFrame& frame) {
  payload_.clear();
  if (absl::Status status = ReadBytes(frame.payload_bytes, &payload_); !status.ok()) return status;
  if (IsIntact(block_offset_, frame, payload_)) return absl::OkStatus();
  return BlockDamageError("the block does not match its checksum");
}

absl::Status SnapshotReader::Decompress(const BlockFrame& frame) {
  decompressed_block_.resize(frame.state_bytes);
  const size_t decompressed_bytes =
      ZSTD_decompressDCtx(zstd_context_.get(), decompressed_block_.data(),
                          decompressed_block_.size(), payload_.data(), payload_.size());
  if (ZSTD_isError(decompressed_bytes)) {
    return BlockDamageError(ZSTD_getErrorName(decompressed_bytes));
  }
  if (decompressed_bytes != decompressed_block_.size()) {
    return BlockDamageError("the block is shorter than it says");
  }
  ++computed_footer_.block_count;
  computed_footer_.state_bytes += decompressed_block_.size();
  state_checksum_.Add(decompressed_block_);
  return absl::OkStatus();
}

absl::Status SnapshotReader::CheckFooter() {
  computed_footer_.state_checksum = state_checksum_.value();
  if (DecodeSnapshotFooter(payload_) != computed_footer_) {
    return BlockDamageError("the blocks before this end are not those that were written");
  }
  if (read_offset_ != file_size_) {
    return BlockDamageError(Concat(file_size_ - read_offset_, " bytes follow the end"));
  }
  snapshot_.file_bytes = file_size_;
  snapshot_.checksum = file_checksum_.value();
  return absl::OkStatus();
}

}  // namespace tidemark::storage
