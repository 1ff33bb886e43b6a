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
  uint64_t start = 0;         // position of the header: the total size of all earlier segments
  uint64_t size = 0;          // of the file
  uint64_t previous_end = 0;  // the position where the records of the previous segment end
  // Everything before this position was on disk before the file got its final name.
  uint64_t named_end = 0;
  raft::LogPosition before;  // the last entry, or the log's base, when this segment began
  Incarnation incarnation;
  ClusterId cluster;  // that the log belonged to when this segment began; zero: none yet
  // The offset of the trailer in the file. Records end before it.
  uint64_t TrailerAt() const { return size - kSegmentTrailerBytes; }
  bool operator==(const SegmentHeader&) const = default;
};

std::string EncodeSegmentHeader(const SegmentHeader& header);
// Errors: FailedPrecondition (the header is intact, but of another format), DataLoss. They do not
// name the file.
absl::StatusOr<SegmentHeader> DecodeSegmentHeader(std::string_view bytes);
// The fields of a damaged header, which may be wrong. REQUIRES: it has kSegmentHeaderBytes.
SegmentHeader ReadDamagedHeader(std::string_view bytes);

// The trailer of a segment that another segment follows. It is written when the next segment has
// its name, and before anything in that one is acknowledged. So a start notices if the newest
// segments are missing.
std::string EncodeTrailer(const SegmentHeader& header);
// Whether the trailer says that another segment follows. DataLoss if the trailer is damaged; the
// error does not name the file.
absl::StatusOr<bool> DecodeTrailer(const SegmentHeader& header, std::string_view trailer);

// SegmentName(1) is "log-0000000000000001". SegmentNumber is its inverse.
std::string SegmentName(uint64_t number);
std::optional<uint64_t> SegmentNumber(std::string_view name);

// The error for a file that has changed since it was written.
absl::Status DamageAt(const std::string& path, uint64_t offset, std::string_view what);
// Adds to such an error that the node does not start, and what to do.
absl::Status PreventsStart(const absl::Status& damage);
// Both, for a file that the node reads when it starts.
absl::Status Damaged(const std::string& path, uint64_t offset, std::string_view what);

}  // namespace tidemark::storage

#endif  // TIDEMARK_NODE_STORAGE_WAL_SEGMENT_H_
