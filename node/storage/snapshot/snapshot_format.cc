#include "node/storage/snapshot/snapshot_format.h"

#include <memory>
#include <variant>

#include "absl/status/status.h"
#include "common/base/assert.h"
#include "node/server/records.h"
#include "node/storage/files/bytes.h"
#include "node/storage/wal/format.h"
#include "node/wire/disk/binary.h"
#include "xxhash.h"

namespace tidemark::storage {
namespace {

constexpr std::string_view kMagic = "TIDESNAP";

// Offsets of the header's fields. They are the same in all format versions, so that a file of
// another version is recognized as such.
constexpr size_t kVersionOffset = 8;
constexpr size_t kContentsBytesOffset = 12;
constexpr size_t kContentsOffset = kSnapshotPrefixBytes;
constexpr size_t kChecksumBytes = 8;
// The size limit of the header's contents: enough for a configuration of several thousand members.
constexpr size_t kMaxContentsBytes = size_t{16} << 20;

constexpr size_t kBlockFrameChecksumOffset = 0;
constexpr size_t kBlockPayloadBytesOffset = 8;
constexpr size_t kBlockStateBytesOffset = 12;
constexpr size_t kBlockPayloadChecksumOffset = 16;
// The size limit of a compressed block. Data that cannot be compressed grows slightly.
constexpr size_t kMaxBlockPayloadBytes = kSnapshotBlockBytes + (kSnapshotBlockBytes >> 4);

uint64_t Checksum(uint64_t file_offset, std::string_view bytes) {
  return XXH3_64bits_withSeed(bytes.data(), bytes.size(), file_offset);
}

uint64_t FrameChecksum(uint64_t file_offset, std::string_view frame) {
  return Checksum(file_offset, frame.substr(kBlockPayloadBytesOffset,
                                            kBlockFrameBytes - kBlockPayloadBytesOffset));
}

// Wraps the snapshot's configuration in a log entry with the snapshot's last index and term. The
// time takes the place of the entry's stamp, because release 0.15 ignores that field, and would
// take a further one for damage.
raft::EntryRef ToConfigurationEntry(const raft::Snapshot& snapshot, SnapshotTime time) {
  const raft::ConfigurationEntry configuration{snapshot.configuration,
                                               raft::TermStamp(time.unix_seconds)};
  return std::make_shared<raft::Entry>(raft::Entry{snapshot.last_included, configuration});
}

absl::StatusOr<raft::Snapshot> DecodeContents(std::string_view contents) {
  absl::StatusOr<server::Record> record = wire::DecodeRecord(contents);
  if (!record.ok()) return record.status();
  const auto* entry = std::get_if<raft::EntryRef>(&*record);
  const auto* configuration = entry == nullptr ? nullptr : ConfigurationIn(**entry);
  if (configuration == nullptr) return absl::DataLossError("its header has no configuration");
  absl::Status status = CheckLevelSupported(configuration->configuration);
  if (!status.ok()) return status;
  return raft::Snapshot{(*entry)->position, configuration->configuration, 0, 0};
}

}  // namespace

std::string EncodeSnapshotHeader(const raft::Snapshot& snapshot, SnapshotTime time) {
  TM_ASSERT(snapshot.last_included.index && snapshot.last_included.term);
  TM_ASSERT(!snapshot.configuration.members.empty());
  std::string header(kMagic);
  AppendInteger(kFormatVersion, &header);
  header.append(kContentsOffset - kContentsBytesOffset, '\0');
  wire::AppendRecord(ToConfigurationEntry(snapshot, time), &header);
  const size_t contents_bytes = header.size() - kContentsOffset;
  TM_ASSERT(contents_bytes <= kMaxContentsBytes);
  PutInteger(static_cast<uint32_t>(contents_bytes), header.data() + kContentsBytesOffset);
  AppendInteger(Checksum(0, header), &header);
  return header;
}

absl::StatusOr<size_t> SnapshotHeaderBytes(std::string_view prefix) {
  if (prefix.size() < kSnapshotPrefixBytes) return absl::DataLossError("its header is cut short");
  if (prefix.substr(0, kMagic.size()) != kMagic) {
    return absl::DataLossError("it does not begin as a snapshot of Tidemark does");
  }
  const size_t contents_bytes = GetInteger<uint32_t>(prefix, kContentsBytesOffset);
  if (contents_bytes > kMaxContentsBytes) {
    return absl::DataLossError("its header says that it is longer than any header may be");
  }
  return kContentsOffset + contents_bytes + kChecksumBytes;
}

absl::StatusOr<raft::Snapshot> DecodeSnapshotHeader(std::string_view header) {
  TM_ASSERT(header.size() >= kContentsOffset + kChecksumBytes);
  const std::string_view checksummed_bytes = header.substr(0, header.size() - kChecksumBytes);
  if (GetInteger<uint64_t>(header, checksummed_bytes.size()) != Checksum(0, checksummed_bytes)) {
    return absl::DataLossError("its header does not match its checksum");
  }
  const auto version = GetInteger<uint32_t>(header, kVersionOffset);
  if (!IsReadableFormat(version)) return UnsupportedFormatError(version);
  return DecodeContents(checksummed_bytes.substr(kContentsOffset));
}

SnapshotTime DecodeSnapshotTime(std::string_view header) {
  header.remove_suffix(kChecksumBytes);
  const absl::StatusOr<server::Record> record = wire::DecodeRecord(header.substr(kContentsOffset));
  TM_ASSERT(record.ok());
  return {ConfigurationIn(*std::get<raft::EntryRef>(*record))->stamp.value()};
}

std::string EncodeBlockFrame(uint64_t file_offset, size_t state_bytes, std::string_view payload) {
  TM_ASSERT(state_bytes <= kSnapshotBlockBytes);
  TM_ASSERT(!payload.empty() && payload.size() <= kMaxBlockPayloadBytes);
  char frame[kBlockFrameBytes];
  PutInteger(static_cast<uint32_t>(payload.size()), frame + kBlockPayloadBytesOffset);
  PutInteger(static_cast<uint32_t>(state_bytes), frame + kBlockStateBytesOffset);
  PutInteger(Checksum(file_offset, payload), frame + kBlockPayloadChecksumOffset);
  PutInteger(FrameChecksum(file_offset, std::string_view(frame, kBlockFrameBytes)),
             frame + kBlockFrameChecksumOffset);
  return std::string(frame, kBlockFrameBytes);
}

std::optional<BlockFrame> DecodeBlockFrame(uint64_t file_offset, std::string_view bytes) {
  TM_ASSERT(bytes.size() == kBlockFrameBytes);
  if (GetInteger<uint64_t>(bytes, kBlockFrameChecksumOffset) != FrameChecksum(file_offset, bytes)) {
    return std::nullopt;
  }
  BlockFrame frame;
  frame.payload_bytes = GetInteger<uint32_t>(bytes, kBlockPayloadBytesOffset);
  frame.state_bytes = GetInteger<uint32_t>(bytes, kBlockStateBytesOffset);
  frame.payload_checksum = GetInteger<uint64_t>(bytes, kBlockPayloadChecksumOffset);
  const bool is_footer = frame.state_bytes == 0;
  if (frame.payload_bytes > kMaxBlockPayloadBytes || frame.state_bytes > kSnapshotBlockBytes ||
      (is_footer && frame.payload_bytes != kSnapshotFooterBytes)) {
    return std::nullopt;
  }
  return frame;
}

bool IsIntact(uint64_t file_offset, const BlockFrame& frame, std::string_view payload) {
  return payload.size() == frame.payload_bytes &&
         Checksum(file_offset, payload) == frame.payload_checksum;
}

std::string EncodeSnapshotFooter(const SnapshotFooter& footer) {
  std::string payload;
  AppendInteger(footer.block_count, &payload);
  AppendInteger(footer.state_bytes, &payload);
  AppendInteger(footer.state_checksum, &payload);
  return payload;
}

SnapshotFooter DecodeSnapshotFooter(std::string_view payload) {
  TM_ASSERT(payload.size() == kSnapshotFooterBytes);
  return {GetInteger<uint64_t>(payload, 0), GetInteger<uint64_t>(payload, 8),
          GetInteger<uint64_t>(payload, 16)};
}

}  // namespace tidemark::storage
