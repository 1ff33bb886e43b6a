#include "node/storage/wal/frame.h"

#include "common/base/assert.h"
#include "node/storage/files/bytes.h"
#include "xxhash.h"

namespace tidemark::storage {
namespace {

// Offsets of the fields.
constexpr size_t kFrameChecksumOffset = 0;
constexpr size_t kPayloadBytesOffset = 4;
constexpr size_t kSyncedPositionOffset = 8;
constexpr size_t kPayloadChecksumOffset = 16;

uint32_t FrameChecksum(uint64_t position, std::string_view frame) {
  return static_cast<uint32_t>(XXH3_64bits_withSeed(frame.data() + kPayloadBytesOffset,
                                                    kFrameBytes - kPayloadBytesOffset, position));
}

uint64_t PayloadChecksum(uint64_t position, std::string_view payload) {
  return XXH3_64bits_withSeed(payload.data(), payload.size(), position);
}

}  // namespace

void SealRecord(uint64_t position, uint64_t synced_position, size_t frame_offset,
                std::string* buffer) {
  TM_ASSERT(buffer->size() > frame_offset + kFrameBytes);
  TM_ASSERT(synced_position <= position);
  TM_ASSERT(NextFramePosition(position) == position);
  const std::string_view payload = std::string_view(*buffer).substr(frame_offset + kFrameBytes);
  TM_ASSERT(payload.size() <= kMaxPayloadBytes);
  char* frame = buffer->data() + frame_offset;
  PutInteger(static_cast<uint32_t>(payload.size()), frame + kPayloadBytesOffset);
  PutInteger(synced_position, frame + kSyncedPositionOffset);
  PutInteger(PayloadChecksum(position, payload), frame + kPayloadChecksumOffset);
  PutInteger(FrameChecksum(position, std::string_view(frame, kFrameBytes)),
             frame + kFrameChecksumOffset);
  buffer->push_back(kRecordEndMarker);
}

std::optional<RecordFrame> DecodeFrame(uint64_t position, std::string_view bytes) {
  if (bytes.size() < kFrameBytes) return std::nullopt;
  RecordFrame frame;
  frame.payload_bytes = GetInteger<uint32_t>(bytes, kPayloadBytesOffset);
  if (frame.payload_bytes == 0 || frame.payload_bytes > kMaxPayloadBytes) return std::nullopt;
  frame.synced_position = GetInteger<uint64_t>(bytes, kSyncedPositionOffset);
  frame.payload_checksum = GetInteger<uint64_t>(bytes, kPayloadChecksumOffset);
  if (frame.synced_position > position) return std::nullopt;
  if (GetInteger<uint32_t>(bytes, kFrameChecksumOffset) != FrameChecksum(position, bytes)) {
    return std::nullopt;
  }
  return frame;
}

bool IsIntact(uint64_t position, const RecordFrame& frame, std::string_view record) {
  return record.size() == frame.RecordBytes() && record.back() == kRecordEndMarker &&
         PayloadChecksum(position, PayloadOf(record)) == frame.payload_checksum;
}

}  // namespace tidemark::storage
