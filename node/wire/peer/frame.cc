#include "node/wire/peer/frame.h"

#include <cstddef>
#include <cstdint>
#include <limits>
#include <string>
#include <string_view>
#include <variant>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "common/base/assert.h"
#include "common/base/byte_reader.h"
#include "common/base/byte_writer.h"
#include "common/base/concat.h"
#include "node/wire/peer/message_bytes.h"
#include "node/wire/peer/messages.h"
#include "xxhash.h"
#include "zstd.h"

namespace tidemark::wire {
namespace {

constexpr size_t kLengthBytes = 4;
constexpr size_t kChecksumOffset = kLengthBytes + 2;  // after the kind and the version
constexpr size_t kBodyOffset = kChecksumOffset + 8;
constexpr uint8_t kCompressedKind = 254;
constexpr uint8_t kNoteKind = 255;

bool IsSupportedVersion(uint8_t version) {
  return version >= kOldestPeerVersion && version <= kNewestPeerVersion;
}

uint64_t ReadLittleEndian(std::string_view bytes) {
  TM_ASSERT(bytes.size() <= sizeof(uint64_t));
  uint64_t number = 0;
  for (size_t i = bytes.size(); i > 0; --i) {
    number = number << 8 | static_cast<uint8_t>(bytes[i - 1]);
  }
  return number;
}

void WriteLittleEndian(uint64_t number, char* to, size_t size) {
  TM_ASSERT(size <= sizeof number);
  for (size_t i = 0; i < size; ++i) to[i] = static_cast<char>(number >> (8 * i) & 0xFF);
}

uint64_t ChecksumOf(std::string_view frame) {
  TM_ASSERT(frame.size() >= kBodyOffset);
  return XXH3_64bits_withSeed(frame.data() + kBodyOffset, frame.size() - kBodyOffset,
                              ReadLittleEndian(frame.substr(0, kChecksumOffset)));
}

// Fills in the header of the frame that starts at `frame_offset` and runs to the end of `out`.
void WriteFrameHeader(size_t frame_offset, uint8_t kind, uint8_t version, std::string* out) {
  const size_t length = out->size() - frame_offset;
  TM_ASSERT(length <= std::numeric_limits<uint32_t>::max());
  char* frame = out->data() + frame_offset;
  WriteLittleEndian(length, frame, kLengthBytes);
  frame[kLengthBytes] = static_cast<char>(kind);
  frame[kLengthBytes + 1] = static_cast<char>(version);
  WriteLittleEndian(ChecksumOf({frame, length}), frame + kChecksumOffset,
                    kBodyOffset - kChecksumOffset);
}

absl::Status InvalidFieldError(std::string_view field, std::string_view expected, uint64_t got) {
  return absl::InvalidArgumentError(Concat(field, ": expected ", expected, ", got ", got));
}

absl::StatusOr<server::PeerMessage> DecodeBody(const PeerMessageKind& kind, uint8_t version,
                                               std::string_view body) {
  server::PeerMessage message;
  ByteReader in(body, kBodyOffset);
  MessageByteReader fields(&in, version);
  Describe(fields, message.header);
  kind.init_body(&message.body);
  DescribeBody(fields, message.body);
  const absl::Status status = in.Finish();
  if (status.ok()) return message;
  return absl::InvalidArgumentError(Concat(kind.label.name, ": ", std::string(status.message())));
}

}  // namespace

void AppendFrame(const server::PeerMessage& message, uint8_t version, std::string* out) {
  TM_ASSERT(IsSupportedVersion(version));
  TM_ASSERT(!message.header.from.id.empty());
  TM_ASSERT(!message.header.to.id.empty());
  const size_t frame_offset = out->size();
  // Reserve space for the entries, so that growing `out` does not copy large values again.
  const auto* const append =
      std::get_if<raft::AppendEntries>(std::get_if<raft::Body>(&message.body));
  if (append != nullptr) {
    constexpr size_t kOtherFieldsBytes = 256;
    size_t bytes = kOtherFieldsBytes;
    for (const raft::EntryRef& entry : append->entries) bytes += entry->SizeBytes();
    out->reserve(frame_offset + bytes);
  }
  out->append(kBodyOffset, '\0');
  ByteWriter body(out);
  MessageByteWriter<std::string> fields(&body, version);
  Describe(fields, message.header);
  DescribeBody(fields, message.body);
  WriteFrameHeader(frame_offset, LabelOfBody(message.body).number, version, out);
}

void AppendNote(std::string_view text, uint8_t version, std::string* out) {
  const size_t frame_offset = out->size();
  out->append(kBodyOffset, '\0').append(text);
  WriteFrameHeader(frame_offset, kNoteKind, version, out);
}

std::optional<std::string_view> DecodeNote(std::string_view frame) {
  const bool is_note =
      frame.size() >= kBodyOffset && static_cast<uint8_t>(frame[kLengthBytes]) == kNoteKind &&
      static_cast<uint8_t>(frame[kLengthBytes + 1]) >= kOldestPeerVersion &&
      ReadLittleEndian(frame.substr(kChecksumOffset, kBodyOffset - kChecksumOffset)) ==
          ChecksumOf(frame);
  return is_note ? std::optional(frame.substr(kBodyOffset)) : std::nullopt;
}

bool CompressFrame(size_t frame_offset, std::string* out) {
  // Compress only if the frame shrinks to this percentage of its size. That excludes random text
  // such as base64, which shrinks to 75 %.
  constexpr size_t kMaxCompressedPercent = 70;
  const std::string_view frame = std::string_view(*out).substr(frame_offset);
  const auto version = static_cast<uint8_t>(frame[kLengthBytes + 1]);
  std::string body(frame.size() * kMaxCompressedPercent / 100, '\0');
  const size_t compressed_bytes =
      ZSTD_compress(body.data(), body.size(), frame.data(), frame.size(), 1);
  if (ZSTD_isError(compressed_bytes)) return false;
  out->resize(frame_offset + kBodyOffset);
  out->append(body, 0, compressed_bytes);
  WriteFrameHeader(frame_offset, kCompressedKind, version, out);
  return true;
}

bool IsCompressed(std::string_view frame) {
  return frame.size() >= kBodyOffset &&
         static_cast<uint8_t>(frame[kLengthBytes]) == kCompressedKind;
}

absl::StatusOr<std::string> DecompressFrame(std::string_view frame, size_t max_bytes) {
  if (ReadLittleEndian(frame.substr(kChecksumOffset, kBodyOffset - kChecksumOffset)) !=
      ChecksumOf(frame)) {
    return absl::DataLossError("checksum: it is wrong in a compressed frame");
  }
  const std::string_view body = frame.substr(kBodyOffset);
  // zstd's codes for an unknown size and for an error are huge, so they fail the limit check too.
  const uint64_t length = ZSTD_getFrameContentSize(body.data(), body.size());
  if (length > max_bytes) {
    return InvalidFieldError("length", Concat("at most ", max_bytes, " bytes"), length);
  }
  std::string inner_frame(length, '\0');
  const size_t decompressed_bytes =
      ZSTD_decompress(inner_frame.data(), inner_frame.size(), body.data(), body.size());
  if (decompressed_bytes == length) return inner_frame;
  return absl::InvalidArgumentError(
      Concat("compressed frame: ", ZSTD_getErrorName(decompressed_bytes)));
}

absl::StatusOr<size_t> FrameLength(std::string_view bytes, size_t max_bytes) {
  TM_ASSERT(max_bytes >= kBodyOffset);
  if (bytes.size() < kLengthBytes) return size_t{0};
  const uint64_t length = ReadLittleEndian(bytes.substr(0, kLengthBytes));
  if (length >= kBodyOffset && length <= max_bytes) return static_cast<size_t>(length);
  return InvalidFieldError("length", Concat(kBodyOffset, " to ", max_bytes, " bytes"), length);
}

absl::StatusOr<server::PeerMessage> DecodeFrame(std::string_view frame) {
  if (frame.size() < kBodyOffset) {
    return InvalidFieldError("frame", Concat(kBodyOffset, " bytes or more"), frame.size());
  }
  const uint64_t length = ReadLittleEndian(frame.substr(0, kLengthBytes));
  if (length != frame.size()) return InvalidFieldError("length", Concat(frame.size()), length);
  const auto version = static_cast<uint8_t>(frame[kLengthBytes + 1]);
  if (!IsSupportedVersion(version)) {
    return InvalidFieldError("version", Concat(kOldestPeerVersion, " to ", kNewestPeerVersion),
                             version);
  }
  const uint64_t checksum =
      ReadLittleEndian(frame.substr(kChecksumOffset, kBodyOffset - kChecksumOffset));
  const uint64_t computed_checksum = ChecksumOf(frame);
  if (checksum != computed_checksum) {
    return absl::DataLossError(
        Concat("checksum: expected ", computed_checksum, ", got ", checksum));
  }
  const auto kind_number = static_cast<uint8_t>(frame[kLengthBytes]);
  const PeerMessageKind* kind = FindPeerMessageKind(kind_number);
  if (kind == nullptr) {
    return InvalidFieldError("kind", Concat("one of version ", version), kind_number);
  }
  return DecodeBody(*kind, version, frame.substr(kBodyOffset));
}

}  // namespace tidemark::wire
