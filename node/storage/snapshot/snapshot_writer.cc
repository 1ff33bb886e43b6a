#include "node/storage/snapshot/snapshot_writer.h"

#include <algorithm>
#include <new>
#include <utility>

#include "common/base/assert.h"
#include "zstd_errors.h"

namespace tidemark::storage {
namespace {

// The zstd level. README.md compares it with others.
constexpr int kCompressionLevel = 1;
// If a block compresses to more than this percentage of its size, compression is not worth its
// time, and the next blocks use zstd's fastest level. Random base64 text, for example, only shrinks
// to 75%.
constexpr size_t kMaxUsefulRatioPercent = 70;
constexpr int kFastBlocksBeforeRetry = 15;

}  // namespace

absl::StatusOr<SnapshotWriter> SnapshotWriter::Create(FileSystem* file_system,
                                                      const std::string& path,
                                                      const raft::Snapshot& snapshot,
                                                      SnapshotTime time) {
  absl::StatusOr<SnapshotDraft> draft = SnapshotDraft::Create(file_system, path);
  if (!draft.ok()) return draft.status();
  absl::Status status = draft->Append(EncodeSnapshotHeader(snapshot, time));
  if (!status.ok()) return status;
  return SnapshotWriter(*std::move(draft), snapshot);
}

SnapshotWriter::SnapshotWriter(SnapshotDraft draft, const raft::Snapshot& snapshot)
    : draft_(std::move(draft)), snapshot_(snapshot), zstd_context_(ZSTD_createCCtx()) {
  if (zstd_context_ == nullptr) throw std::bad_alloc();
}

absl::Status SnapshotWriter::AppendState(std::string_view state) {
  while (!state.empty()) {
    std::string_view part = state.substr(0, kSnapshotBlockBytes - pending_block_.size());
    state.remove_prefix(part.size());
    if (part.size() < kSnapshotBlockBytes) part = pending_block_.append(part);
    if (part.size() < kSnapshotBlockBytes) continue;
    if (absl::Status status = WriteBlock(part); !status.ok()) return status;
    pending_block_.clear();
  }
  return absl::OkStatus();
}

absl::Status SnapshotWriter::WriteBlock(std::string_view block) {
  frame_buffer_.resize(
      std::max(frame_buffer_.size(), kBlockFrameBytes + ZSTD_compressBound(block.size())));
  const bool use_normal_level = fast_blocks_left_ == 0;
  const size_t compressed_bytes =
      ZSTD_compressCCtx(zstd_context_.get(), frame_buffer_.data() + kBlockFrameBytes,
                        frame_buffer_.size() - kBlockFrameBytes, block.data(), block.size(),
                        use_normal_level ? kCompressionLevel : ZSTD_minCLevel());
  if (ZSTD_getErrorCode(compressed_bytes) == ZSTD_error_memory_allocation) throw std::bad_alloc();
  TM_ASSERT(!ZSTD_isError(compressed_bytes));
  if (!use_normal_level) {
    --fast_blocks_left_;
  } else if (compressed_bytes * 100 > block.size() * kMaxUsefulRatioPercent) {
    fast_blocks_left_ = kFastBlocksBeforeRetry;
  }
  ++footer_.block_count;
  footer_.state_bytes += block.size();
  state_checksum_.Add(block);
  return WriteFramed(block.size(), compressed_bytes);
}

// Fills in the block header at the start of frame_buffer_, and writes it with the payload that
// follows it there.
absl::Status SnapshotWriter::WriteFramed(size_t state_bytes, size_t payload_bytes) {
  const std::string_view framed(frame_buffer_.data(), kBlockFrameBytes + payload_bytes);
  EncodeBlockFrame(draft_.bytes(), state_bytes, framed.substr(kBlockFrameBytes))
      .copy(frame_buffer_.data(), kBlockFrameBytes);
  return draft_.Append(framed);
}

absl::StatusOr<raft::Snapshot> SnapshotWriter::Finish() {
  if (!pending_block_.empty()) {
    if (absl::Status status = WriteBlock(pending_block_); !status.ok()) return status;
  }
  footer_.state_checksum = state_checksum_.value();
  frame_buffer_ = std::string(kBlockFrameBytes, '\0') + EncodeSnapshotFooter(footer_);
  if (absl::Status status = WriteFramed(0, kSnapshotFooterBytes); !status.ok()) return status;
  if (absl::Status sync_status = draft_.Sync(); !sync_status.ok()) {
    return sync_status;
  }
  snapshot_.file_bytes = draft_.bytes();
  snapshot_.checksum = draft_.checksum();
  return snapshot_;
}

}  // namespace tidemark::storage
