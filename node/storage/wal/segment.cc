#include "node/storage/wal/segment.h"

#include "common/base/assert.h"
#include "common/base/concat.h"
#include "common/base/parse_number.h"
#include "node/storage/files/bytes.h"
#include "node/storage/wal/format.h"
#include "node/storage/wal/zeros.h"
#include "xxhash.h"

namespace tidemark::storage {
namespace {

constexpr std::string_view kMagic = "TMARKLOG";
constexpr std::string_view kNamePrefix = "log-";
constexpr int kNameDigits = 16;

constexpr size_t kVersionOffset = 8;
constexpr size_t kNumberOffset = 16;
constexpr size_t kStartPositionOffset = 24;
constexpr size_t kSizeOffset = 32;
constexpr size_t kPreviousEndOffset = 40;
constexpr size_t kSyncedAtRenameOffset = 48;
constexpr size_t kPreviousTermOffset = 56;
constexpr size_t kPreviousIndexOffset = 64;
constexpr size_t kIncarnationOffset = 72;
constexpr size_t kClusterOffset = 80;
constexpr size_t kChecksumOffset = 88;
static_assert(kChecksumOffset + sizeof(uint64_t) == kSegmentHeaderBytes);

uint64_t HeaderChecksum(std::string_view header) {
  return XXH3_64bits(header.data(), kChecksumOffset);
}

absl::Status CheckBounds(const SegmentHeader& header) {
  const uint64_t end = header.start_position + header.size;
  const bool sizes_are_valid = header.size >= kBlockBytes && header.size % kBlockBytes == 0 &&
                               header.start_position % kBlockBytes == 0 &&
                               end > header.start_position;
  const bool ends_are_valid =
      header.previous_end <= header.start_position &&
      header.synced_at_rename >= header.start_position + kSegmentHeaderBytes &&
      header.synced_at_rename <= end - kSegmentTrailerBytes;
  return sizes_are_valid && ends_are_valid ? absl::OkStatus()
                                           : absl::DataLossError("its header contradicts itself");
}

}  // namespace

std::string EncodeSegmentHeader(const SegmentHeader& header) {
  TM_ASSERT(CheckBounds(header).ok());
  std::string bytes(kSegmentHeaderBytes, '\0');
  kMagic.copy(bytes.data(), kMagic.size());
  PutInteger(kOldestReadableFormat, &bytes[kVersionOffset]);
  PutInteger(header.number, &bytes[kNumberOffset]);
  PutInteger(header.start_position, &bytes[kStartPositionOffset]);
  PutInteger(header.size, &bytes[kSizeOffset]);
  PutInteger(header.previous_end, &bytes[kPreviousEndOffset]);
  PutInteger(header.synced_at_rename, &bytes[kSyncedAtRenameOffset]);
  PutInteger(header.previous_entry.term.value(), &bytes[kPreviousTermOffset]);
  PutInteger(header.previous_entry.index.value(), &bytes[kPreviousIndexOffset]);
  PutInteger(header.incarnation.value(), &bytes[kIncarnationOffset]);
  PutInteger(header.cluster.value(), &bytes[kClusterOffset]);
  PutInteger(HeaderChecksum(bytes), &bytes[kChecksumOffset]);
  return bytes;
}

absl::StatusOr<SegmentHeader> DecodeSegmentHeader(std::string_view bytes) {
  if (bytes.size() < kSegmentHeaderBytes) return absl::DataLossError("its header is cut short");
  if (bytes.substr(0, kMagic.size()) != kMagic) {
    return absl::DataLossError("it does not begin as a segment of a log does");
  }
  if (GetInteger<uint64_t>(bytes, kChecksumOffset) != HeaderChecksum(bytes)) {
    return absl::DataLossError("its header does not match its checksum");
  }
  if (const auto version = GetInteger<uint32_t>(bytes, kVersionOffset);
      !IsReadableFormat(version)) {
    return UnsupportedFormatError(version);
  }
  const SegmentHeader header = DecodeHeaderUnchecked(bytes);
  if (absl::Status status = CheckBounds(header); !status.ok()) return status;
  return header;
}

SegmentHeader DecodeHeaderUnchecked(std::string_view bytes) {
  TM_ASSERT(bytes.size() >= kSegmentHeaderBytes);
  SegmentHeader header;
  header.number = GetInteger<uint64_t>(bytes, kNumberOffset);
  header.start_position = GetInteger<uint64_t>(bytes, kStartPositionOffset);
  header.size = GetInteger<uint64_t>(bytes, kSizeOffset);
  header.previous_end = GetInteger<uint64_t>(bytes, kPreviousEndOffset);
  header.synced_at_rename = GetInteger<uint64_t>(bytes, kSyncedAtRenameOffset);
  header.previous_entry.term = Term(GetInteger<uint64_t>(bytes, kPreviousTermOffset));
  header.previous_entry.index = Index(GetInteger<uint64_t>(bytes, kPreviousIndexOffset));
  header.incarnation = Incarnation(GetInteger<uint64_t>(bytes, kIncarnationOffset));
  header.cluster = ClusterId(GetInteger<uint32_t>(bytes, kClusterOffset));
  return header;
}

std::string EncodeTrailer(const SegmentHeader& header) {
  std::string bytes;
  AppendInteger(header.number + 1, &bytes);
  const uint64_t position = header.start_position + header.TrailerOffset();
  AppendInteger(uint64_t{XXH3_64bits_withSeed(bytes.data(), bytes.size(), position)}, &bytes);
  TM_ASSERT(bytes.size() == kSegmentTrailerBytes);
  return bytes;
}

absl::StatusOr<bool> DecodeTrailer(const SegmentHeader& header, std::string_view trailer) {
  TM_ASSERT(trailer.size() == kSegmentTrailerBytes);
  if (IsAllZeros(trailer)) return false;
  if (trailer == EncodeTrailer(header)) return true;
  return absl::DataLossError("what it says of the segment behind it is damaged");
}

std::string SegmentName(uint64_t number) {
  std::string name(kNamePrefix);
  AppendHex(number, kNameDigits, &name);
  return name;
}

std::optional<uint64_t> ParseSegmentName(std::string_view name) {
  if (name.substr(0, kNamePrefix.size()) != kNamePrefix) return std::nullopt;
  return ParseHex(name.substr(kNamePrefix.size()), kNameDigits);
}

absl::Status DamageError(const std::string& path, uint64_t offset, std::string_view problem) {
  return absl::DataLossError(Concat(path, " is damaged at byte ", offset, ": ", problem));
}

absl::Status WithStartupAdvice(const absl::Status& damage) {
  TM_ASSERT(absl::IsDataLoss(damage));
  return absl::DataLossError(Concat(
      std::string(damage.message()),
      ". The node does not start, because it may have lost entries that it had acknowledged; the "
      "file was not changed. Check the disk. If the other nodes work, move this node's directory "
      "away and start the node without it: it gets all data from them, and counts in no majority "
      "until it has them. If this was the only node, restore the directory from a backup"));
}

absl::Status StartupDamageError(const std::string& path, uint64_t offset,
                                std::string_view problem) {
  return WithStartupAdvice(DamageError(path, offset, problem));
}

}  // namespace tidemark::storage
