// The frame around each record of the log, which contains the record's length and checksums.
// README.md describes the layout.
#ifndef TIDEMARK_NODE_STORAGE_WAL_FRAME_H_
#define TIDEMARK_NODE_STORAGE_WAL_FRAME_H_

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace tidemark::storage {

// The unit that a disk writes completely or not at all. A disk with larger sectors writes several
// of these at once.
inline constexpr size_t kSectorBytes = 512;
inline constexpr size_t kFrameBytes = 24;
// Follows the payload. It is not zero, so a record has a non-zero byte in its last sector.
inline constexpr char kEndMark = '\x96';
// The bytes that a record takes in addition to its payload, without the gap before it.
inline constexpr size_t kRecordOverhead = kFrameBytes + 1;
// The largest payload. The gateway accepts no lines that could lead to larger ones.
inline constexpr size_t kMaxPayloadBytes = size_t{256} << 20;

// Where the next record begins if the last one ended at `end`. That is `end`, unless the frame
// would cross the boundary of a sector: each frame is in one sector, so it is on disk completely or
// not at all.
constexpr uint64_t PlaceForFrame(uint64_t end) {
  const uint64_t left = kSectorBytes - end % kSectorBytes;
  return left < kFrameBytes ? end + left : end;
}

// `synced` and `position` count bytes over all segments of the log.
struct Frame {
  uint32_t payload_bytes = 0;
  uint64_t synced = 0;  // the log's end at the last sync before this record was written
  uint64_t payload_checksum = 0;

  uint64_t RecordBytes() const { return kRecordOverhead + payload_bytes; }
};

// Completes the record whose payload goes from at + kFrameBytes to the end of the buffer: fills in
// the frame before it and appends the end mark. The frame will be written at `position`. REQUIRES:
// the payload has at most kMaxPayloadBytes.
void SealRecord(uint64_t position, uint64_t synced, size_t at, std::string* buffer);

// The frame at the beginning of `bytes`, or nullopt if there is no intact frame for `position`.
std::optional<Frame> DecodeFrame(uint64_t position, std::string_view bytes);

// Whether `record`, which has frame.RecordBytes() bytes, is intact at `position`.
bool IsWhole(uint64_t position, const Frame& frame, std::string_view record);

inline std::string_view PayloadOf(std::string_view record) {
  return record.substr(kFrameBytes, record.size() - kRecordOverhead);
}

}  // namespace tidemark::storage

#endif  // TIDEMARK_NODE_STORAGE_WAL_FRAME_H_
