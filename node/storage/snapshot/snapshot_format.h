// The parts of a snapshot's file: a header, blocks of the state, and a footer. README.md describes
// the layout.
#ifndef TIDEMARK_NODE_STORAGE_SNAPSHOT_SNAPSHOT_FORMAT_H_
#define TIDEMARK_NODE_STORAGE_SNAPSHOT_SNAPSHOT_FORMAT_H_

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "node/raft/snapshot.h"
#include "node/storage/snapshot/wall_clock.h"

namespace tidemark::storage {

// --- The header: which snapshot this is ----------------------------------------------------------

// `snapshot` must have a configuration. Its size and checksum are not encoded.
std::string EncodeSnapshotHeader(const raft::Snapshot& snapshot, SnapshotTime time = {});

// This many bytes from the beginning of the file are enough to know the length of the header.
inline constexpr size_t kSnapshotPrefixBytes = 16;

// SnapshotHeaderBytes returns the header's length, and DecodeSnapshotHeader its contents. Both
// return DataLoss for a damaged header. The latter returns FailedPrecondition for an unsupported
// format or feature level. The messages do not name the file.
absl::StatusOr<size_t> SnapshotHeaderBytes(std::string_view prefix);
absl::StatusOr<raft::Snapshot> DecodeSnapshotHeader(std::string_view header);
// REQUIRES: DecodeSnapshotHeader accepts `header`.
SnapshotTime DecodeSnapshotTime(std::string_view header);

// --- Blocks -------------------------------------------------------------------------------------

// Each data block except the last contains this many bytes of the state.
inline constexpr size_t kSnapshotBlockBytes = size_t{256} << 10;
inline constexpr size_t kBlockFrameBytes = 24;

struct BlockFrame {
  uint32_t payload_bytes = 0;
  uint32_t state_bytes = 0;  // size after decompression; zero marks the footer
  uint64_t payload_checksum = 0;
};

// Encodes the header (frame) of the block at file offset `file_offset`.
std::string EncodeBlockFrame(uint64_t file_offset, size_t state_bytes, std::string_view payload);
// Decodes the header (frame) of the block at file offset `file_offset` from kBlockFrameBytes bytes.
// Returns nullopt if it is damaged.
std::optional<BlockFrame> DecodeBlockFrame(uint64_t file_offset, std::string_view bytes);
// Whether `payload` matches the size and checksum in `frame`, the header of the block at file
// offset `file_offset`.
bool IsIntact(uint64_t file_offset, const BlockFrame& frame, std::string_view payload);

// --- The footer: the payload of the last block ---------------------------------------------------

struct SnapshotFooter {
  uint64_t block_count = 0;
  uint64_t state_bytes = 0;
  // A checksum of the whole state. If the disk loses a write, a block of an earlier snapshot may
  // remain in its place. That block's own checksum is valid, so only this one detects it.
  uint64_t state_checksum = 0;
  bool operator==(const SnapshotFooter&) const = default;
};
inline constexpr size_t kSnapshotFooterBytes = 24;

std::string EncodeSnapshotFooter(const SnapshotFooter& footer);
// REQUIRES: payload.size() == kSnapshotFooterBytes.
SnapshotFooter DecodeSnapshotFooter(std::string_view payload);

}  // namespace tidemark::storage

#endif  // TIDEMARK_NODE_STORAGE_SNAPSHOT_SNAPSHOT_FORMAT_H_
