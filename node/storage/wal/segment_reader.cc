#include "node/storage/wal/segment_reader.h"

#include <algorithm>
#include <cstddef>

#include "absl/status/status.h"
#include "common/base/assert.h"
#include "node/storage/wal/frame.h"
#include "node/storage/wal/zeros.h"

namespace tidemark::storage {
namespace {

uint64_t SectorEnd(uint64_t offset) { return offset - offset % kSectorBytes + kSectorBytes; }

}  // namespace

SegmentReader::SegmentReader(std::string_view bytes, const SegmentHeader& header,
                             std::optional<uint64_t> known_end)
    : SegmentReader(bytes.substr(0, header.TrailerOffset()), kSegmentHeaderBytes, header,
                    known_end) {
  TM_ASSERT(bytes.size() == header.size);
}

SegmentReader::SegmentReader(std::string_view bytes, uint64_t first_offset,
                             const SegmentHeader& header, std::optional<uint64_t> known_end)
    : bytes_(bytes),
      start_position_(header.start_position),
      synced_at_rename_(header.synced_at_rename),
      known_end_(known_end),
      records_end_(first_offset) {}

absl::Status SegmentReader::FailAt(uint64_t offset, const char* problem) {
  offset_ = offset;
  return absl::DataLossError(problem);
}

absl::StatusOr<SegmentReader::Payload> SegmentReader::NextPayload() {
  offset_ = records_end_;
  if (known_end_.has_value() && start_position_ + records_end_ == *known_end_) {
    return FinishAtEnd("");
  }
  const uint64_t frame_offset = NextFramePosition(records_end_);
  const std::string_view gap = bytes_.substr(records_end_, frame_offset - records_end_);
  if (!IsAllZeros(gap)) return FailAt(records_end_, "there is something between two records");
  if (frame_offset + kFrameBytes > bytes_.size()) return FinishAtEnd("records are missing");
  offset_ = frame_offset;
  const std::optional<RecordFrame> frame =
      DecodeFrame(start_position_ + frame_offset, bytes_.substr(frame_offset, kFrameBytes));
  if (!frame.has_value()) {
    const bool is_bit_flip =
        FindSingleBitFlip(bytes_.substr(frame_offset, SectorEnd(frame_offset) - frame_offset))
            .has_value();
    if (!is_bit_flip && !MayBeUnwritten(frame_offset, frame_offset + kFrameBytes)) {
      return FailAt(frame_offset, "a record's header is damaged");
    }
    return FinishAtEnd("a record is missing");
  }
  const uint64_t record_end = frame_offset + frame->RecordBytes();
  if (record_end > bytes_.size()) {
    return FailAt(frame_offset, "a record goes on behind the segment's end");
  }
  const std::string_view record = bytes_.substr(frame_offset, frame->RecordBytes());
  if (!IsIntact(start_position_ + frame_offset, *frame, record)) {
    if (!MayBeUnwritten(frame_offset, record_end)) {
      return FailAt(frame_offset, "a record is damaged");
    }
    return FinishAtEnd("a record is damaged");
  }
  records_end_ = record_end;
  return Payload(PayloadOf(record));
}

absl::StatusOr<SegmentReader::Payload> SegmentReader::FinishAtEnd(const char* problem) {
  FindTornTail();
  if (known_end_.has_value()) {
    if (start_position_ + records_end_ != *known_end_) return absl::DataLossError(problem);
    if (torn_tail_end_ > records_end_) {
      return FailAt(torn_tail_end_ - 1, "there is something behind the last record");
    }
    return Payload();
  }
  if (synced_at_rename_ > start_position_ + records_end_ || LaterRecordProvesSynced()) {
    return absl::DataLossError(problem);
  }
  return Payload();
}

void SegmentReader::FindTornTail() {
  torn_tail_end_ = records_end_;
  for (uint64_t to = bytes_.size(); to > records_end_;) {
    const uint64_t from = std::max(records_end_, (to - 1) / kSectorBytes * kSectorBytes);
    const std::string_view part = bytes_.substr(from, to - from);
    to = from;
    if (IsAllZeros(part)) continue;
    if (const std::optional<size_t> flip_offset = FindSingleBitFlip(part)) {
      bit_flip_offsets_.push_back(from + *flip_offset);
      continue;
    }
    torn_tail_end_ = from + part.find_last_not_of('\0') + 1;
    return;
  }
}

// Whether part of [from, to) may never have been written, because it lies in a sector that is all
// zeros. Bytes before `from` are ignored, but the last sector is checked to its end.
bool SegmentReader::MayBeUnwritten(uint64_t from, uint64_t to) const {
  while (from < to) {
    const uint64_t part_end = SectorEnd(from);
    if (IsAllZeros(bytes_.substr(from, part_end - from))) return true;
    from = part_end;
  }
  return false;
}

// Searches for an intact later record which proves that the damaged bytes had been synced. Tries
// every byte offset, because a damaged record's length cannot be trusted.
bool SegmentReader::LaterRecordProvesSynced() const {
  for (uint64_t scan_offset = records_end_ + 1; scan_offset < torn_tail_end_;) {
    const uint64_t sector_end = SectorEnd(scan_offset);
    if (!IsAllZeros(bytes_.substr(scan_offset, sector_end - scan_offset)) &&
        AnyRecordProvesSynced(scan_offset, sector_end)) {
      return true;
    }
    scan_offset = sector_end;
  }
  return false;
}

bool SegmentReader::AnyRecordProvesSynced(uint64_t from, uint64_t to) const {
  for (uint64_t scan_offset = from; scan_offset + kFrameBytes <= to; ++scan_offset) {
    if (RecordProvesSynced(scan_offset)) return true;
  }
  return false;
}

bool SegmentReader::RecordProvesSynced(uint64_t frame_offset) const {
  const std::optional<RecordFrame> frame =
      DecodeFrame(start_position_ + frame_offset, bytes_.substr(frame_offset, kFrameBytes));
  if (!frame.has_value() || frame->synced_position <= start_position_ + records_end_) return false;
  if (frame_offset + frame->RecordBytes() > bytes_.size()) return false;
  return IsIntact(start_position_ + frame_offset, *frame,
                  bytes_.substr(frame_offset, frame->RecordBytes()));
}

}  // namespace tidemark::storage
