// A segment of the log: a file of fixed size that begins with a header. README.md describes the
// layout.
#ifndef TIDEMARK_NODE_STORAGE_WAL_SEGMENT_H_
#define TIDEMARK_NODE_STORAGE_WAL_SEGMENT_H_

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "node/raft/types.h"

namespace tidemark::storage {

inline constexpr size_t kSegmentHeaderBytes = 96;
// The last bytes of a segment. They are zeros until another segment follows.
inline constexpr size_t kSegmentTrailerBytes = 16;
// The size of a segment is a multiple of this.
inline constexpr uint64_t kBlockBytes = 4096;

struct SegmentHeader {
  uint64_t number = 0;
  uint64_t start_position = 0;  // position of the header: the total size of all earlier segments
  uint64_t size = 0;            // the file's size in bytes
  uint64_t previous_end = 0;    // the log byte position where the previous segment's records end
  // The log was on disk up to this byte position before the file got its final name.
  uint64_t synced_at_rename = 0;
  raft::LogPosition previous_entry;  // the log's last position when this segment began
  Incarnation incarnation;
  ClusterId cluster;  // the log's cluster when this segment began, or zero
  // The offset of the trailer in the file. Records end before it.
  uint64_t TrailerOffset() const { return size - kSegmentTrailerBytes; }
  bool operator==(const SegmentHeader&) const = default;
};

std::string EncodeSegmentHeader(const SegmentHeader& header);
// Decodes a segment's header. Returns DataLoss if it is damaged, or FailedPrecondition if it is
// intact but of another format. The messages do not name the file.
absl::StatusOr<SegmentHeader> DecodeSegmentHeader(std::string_view bytes);
// Decodes a header without checking it, so its fields may be wrong. REQUIRES: `bytes` has at least
// kSegmentHeaderBytes.
SegmentHeader DecodeHeaderUnchecked(std::string_view bytes);

// Encodes the trailer, which records that another segment follows, so that startup notices if the
// newest segments are missing. It is written after the next segment gets its final name, and before
// anything in that segment is acknowledged.
std::string EncodeTrailer(const SegmentHeader& header);
// Whether the trailer says that another segment follows. DataLoss if the trailer is damaged; the
// error does not name the file.
absl::StatusOr<bool> DecodeTrailer(const SegmentHeader& header, std::string_view trailer);

// SegmentName(1) is "log-0000000000000001". ParseSegmentName is its inverse.
std::string SegmentName(uint64_t number);
std::optional<uint64_t> ParseSegmentName(std::string_view name);

// Returns a DataLoss error that names the damaged file and the offset.
absl::Status DamageError(const std::string& path, uint64_t offset, std::string_view problem);
// Extends a DataLoss message with the fact that the node does not start, and with recovery advice.
absl::Status WithStartupAdvice(const absl::Status& damage);
// Returns the DataLoss error for damage found at startup, with recovery advice.
absl::Status StartupDamageError(const std::string& path, uint64_t offset, std::string_view problem);

}  // namespace tidemark::storage

#endif  // TIDEMARK_NODE_STORAGE_WAL_SEGMENT_H_
