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
constexpr size_t kWorthPercent = 70;
constexpr int kBlocksBetweenTries = 15;

}  // namespace

absl::StatusOr<SnapshotWriter> SnapshotWriter::Create(FileSystem* file_system,
                                                      const std::string& path,
                                                      const raft::Snapshot& snapshot,
                                                      SnapshotTime time) {
  absl::StatusOr<SnapshotDraft> draft = SnapshotDraft::Create(file_system, path);
  if (!draft.ok()) return draft.status();
  absl::Status begun = draft->Append(EncodeSnapshotHeader(snapshot, time));
  if (!begun.ok()) return begun;
  return SnapshotWriter(*std::move(draft), snapshot);
}

SnapshotWriter::SnapshotWriter(SnapshotDraft draft, const raft::Snapshot& snapshot)
    : draft_(std::move(draft)), snapshot_(snapshot), context_(ZSTD_createCCtx()) {
  if (context_ == nullptr) throw std::bad_alloc();
}

absl::Status SnapshotWriter::Add(std::string_view state) {
  while (!state.empty()) {
    std::string_view part = state.substr(0, kSnapshotBlockBytes - block_.size());
    state.remove_prefix(part.size());
    if (part.size() < kSnapshotBlockBytes) part = block_.append(part);
    if (part.size() < kSnapshotBlockBytes) continue;
    if (absl::Status put = WriteBlock(part); !put.ok()) return put;
    block_.clear();
  }
  return absl::OkStatus();
}

absl::Status SnapshotWriter::WriteBlock(std::string_view block) {
  packed_.resize(std::max(packed_.size(), kBlockFrameBytes + ZSTD_compressBound(block.size())));
  const bool tries = unpacked_blocks_ == 0;
  const size_t packed = ZSTD_compressCCtx(
      context_.get(), packed_.data() + kBlockFrameBytes, packed_.size() - kBlockFrameBytes,
      block.data(), block.size(), tries ? kCompressionLevel : ZSTD_minCLevel());
  if (ZSTD_getErrorCode(packed) == ZSTD_error_memory_allocation) throw std::bad_alloc();
  TM_ASSERT(!ZSTD_isError(packed));
  if (!tries) {
    --unpacked_blocks_;
  } else if (packed * 100 > block.size() * kWorthPercent) {
    unpacked_blocks_ = kBlocksBetweenTries;
  }
  ++end_.blocks;
  end_.state_bytes += block.size();
  state_checksum_.Add(block);
  return WritePacked(block.size(), packed);
}

// Fills in the block header at the start of packed_, and writes it with the payload that follows it
// there.
absl::Status SnapshotWriter::WritePacked(size_t state_bytes, size_t payload_bytes) {
  const std::string_view whole(packed_.data(), kBlockFrameBytes + payload_bytes);
  EncodeBlockFrame(draft_.bytes(), state_bytes, whole.substr(kBlockFrameBytes))
      .copy(packed_.data(), kBlockFrameBytes);
  return draft_.Append(whole);
}

absl::StatusOr<raft::Snapshot> SnapshotWriter::Finish() {
  if (!block_.empty()) {
    if (absl::Status put = WriteBlock(block_); !put.ok()) return put;
  }
  end_.state_checksum = state_checksum_.value();
  packed_ = std::string(kBlockFrameBytes, '\0') + EncodeSnapshotEnd(end_);
  if (absl::Status put = WritePacked(0, kSnapshotEndBytes); !put.ok()) return put;
  if (absl::Status synced = draft_.Sync(); !synced.ok()) return synced;
  snapshot_.bytes = draft_.bytes();
  snapshot_.checksum = draft_.checksum();
  return snapshot_;
}

}  // namespace tidemark::storage
