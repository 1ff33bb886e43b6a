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
// The byte after each payload. It is not zero, so a record's last sector is never all zeros.
inline constexpr char kRecordEndMarker = '\x96';
// The bytes that a record takes in addition to its payload, excluding any padding before it.
inline constexpr size_t kRecordOverheadBytes = kFrameBytes + 1;
// The maximum size of a record's payload. Client requests that could exceed it are rejected on
// arrival.
inline constexpr size_t kMaxPayloadBytes = size_t{256} << 20;

// Returns where the next record begins if the last one ended at `end`. Skips to the next sector if
// the record's header would cross a sector boundary, so that each header is written atomically.
constexpr uint64_t NextFramePosition(uint64_t end) {
  const uint64_t sector_bytes_left = kSectorBytes - end % kSectorBytes;
  return sector_bytes_left < kFrameBytes ? end + sector_bytes_left : end;
}

// The header of a log record. Log positions, such as `synced_position`, are byte offsets over all
// segments.
struct RecordFrame {
  uint32_t payload_bytes = 0;
  uint64_t synced_position = 0;  // the log's synced length when this record was written
  uint64_t payload_checksum = 0;

  uint64_t RecordBytes() const { return kRecordOverheadBytes + payload_bytes; }
};

// Completes the log record whose payload runs from frame_offset + kFrameBytes to the end of
// `buffer`: fills in the header (frame) at `frame_offset`, and appends the end marker. The record
// will be written at log offset `position`. REQUIRES: the payload has at most kMaxPayloadBytes.
void SealRecord(uint64_t position, uint64_t synced_position, size_t frame_offset,
                std::string* buffer);

// Decodes the record header (frame) at the start of `bytes`. Returns nullopt unless it is intact
// and was written at log offset `position`.
std::optional<RecordFrame> DecodeFrame(uint64_t position, std::string_view bytes);

// Whether `record`, read at log offset `position`, matches the size and checksum in its header
// `frame`.
bool IsIntact(uint64_t position, const RecordFrame& frame, std::string_view record);

inline std::string_view PayloadOf(std::string_view record) {
  return record.substr(kFrameBytes, record.size() - kRecordOverheadBytes);
}

}  // namespace tidemark::storage

#endif  // TIDEMARK_NODE_STORAGE_WAL_FRAME_H_
