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
    : SegmentReader(bytes.substr(0, header.TrailerAt()), kSegmentHeaderBytes, header, known_end) {
  TM_ASSERT(bytes.size() == header.size);
}

SegmentReader::SegmentReader(std::string_view bytes, uint64_t first, const SegmentHeader& header,
                             std::optional<uint64_t> known_end)
    : bytes_(bytes),
      start_(header.start),
      named_end_(header.named_end),
      known_end_(known_end),
      end_(first) {}

absl::Status SegmentReader::DamageAt(uint64_t offset, const char* what) {
  offset_ = offset;
  return absl::DataLossError(what);
}

absl::StatusOr<SegmentReader::Payload> SegmentReader::Next() {
  offset_ = end_;
  if (known_end_.has_value() && start_ + end_ == *known_end_) return End("");
  const uint64_t at = PlaceForFrame(end_);
  const std::string_view gap = bytes_.substr(end_, at - end_);
  if (!IsZero(gap)) return DamageAt(end_, "there is something between two records");
  if (at + kFrameBytes > bytes_.size()) return End("records are missing");
  offset_ = at;
  const std::optional<Frame> frame = DecodeFrame(start_ + at, bytes_.substr(at, kFrameBytes));
  if (!frame.has_value()) {
    const bool flipped = FlippedIn(bytes_.substr(at, SectorEnd(at) - at)).has_value();
    if (!flipped && !MayBeUnwritten(at, at + kFrameBytes)) {
      return DamageAt(at, "a record's header is damaged");
    }
    return End("a record is missing");
  }
  const uint64_t record_end = at + frame->RecordBytes();
  if (record_end > bytes_.size()) return DamageAt(at, "a record goes on behind the segment's end");
  const std::string_view record = bytes_.substr(at, frame->RecordBytes());
  if (!IsWhole(start_ + at, *frame, record)) {
    if (!MayBeUnwritten(at, record_end)) return DamageAt(at, "a record is damaged");
    return End("a record is damaged");
  }
  end_ = record_end;
  return Payload(PayloadOf(record));
}

absl::StatusOr<SegmentReader::Payload> SegmentReader::End(const char* what) {
  FindRemains();
  if (known_end_.has_value()) {
    if (start_ + end_ != *known_end_) return absl::DataLossError(what);
    if (remains_end_ > end_) {
      return DamageAt(remains_end_ - 1, "there is something behind the last record");
    }
    return Payload();
  }
  if (named_end_ > start_ + end_ || LaterRecordProves()) return absl::DataLossError(what);
  return Payload();
}

void SegmentReader::FindRemains() {
  remains_end_ = end_;
  for (uint64_t to = bytes_.size(); to > end_;) {
    const uint64_t from = std::max(end_, (to - 1) / kSectorBytes * kSectorBytes);
    const std::string_view part = bytes_.substr(from, to - from);
    to = from;
    if (IsZero(part)) continue;
    if (const std::optional<size_t> flipped = FlippedIn(part)) {
      flipped_.push_back(from + *flipped);
      continue;
    }
    remains_end_ = from + part.find_last_not_of('\0') + 1;
    return;
  }
}

// Whether part of [from, to) may never have been written, because it lies in a sector that is all
// zeros. Bytes before `from` are ignored, but the last sector is checked to its end.
bool SegmentReader::MayBeUnwritten(uint64_t from, uint64_t to) const {
  while (from < to) {
    const uint64_t part_end = SectorEnd(from);
    if (IsZero(bytes_.substr(from, part_end - from))) return true;
    from = part_end;
  }
  return false;
}

// Searches for an intact later record which proves that the damaged bytes had been synced. Tries
// every byte offset, because a damaged record's length cannot be trusted.
bool SegmentReader::LaterRecordProves() const {
  for (uint64_t at = end_ + 1; at < remains_end_;) {
    const uint64_t sector_end = SectorEnd(at);
    if (!IsZero(bytes_.substr(at, sector_end - at)) && OneProvesIn(at, sector_end)) return true;
    at = sector_end;
  }
  return false;
}

bool SegmentReader::OneProvesIn(uint64_t from, uint64_t to) const {
  for (uint64_t at = from; at + kFrameBytes <= to; ++at) {
    if (Proves(at)) return true;
  }
  return false;
}

bool SegmentReader::Proves(uint64_t candidate) const {
  const std::optional<Frame> frame =
      DecodeFrame(start_ + candidate, bytes_.substr(candidate, kFrameBytes));
  if (!frame.has_value() || frame->synced <= start_ + end_) return false;
  if (candidate + frame->RecordBytes() > bytes_.size()) return false;
  return IsWhole(start_ + candidate, *frame, bytes_.substr(candidate, frame->RecordBytes()));
}

}  // namespace tidemark::storage
