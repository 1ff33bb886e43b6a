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
constexpr size_t kChecksumAt = kLengthBytes + 2;  // after the kind and the version
constexpr size_t kBodyAt = kChecksumAt + 8;
constexpr uint8_t kKindOfCompressed = 254;
constexpr uint8_t kKindOfNotes = 255;

bool IsSpoken(uint8_t version) {
  return version >= kOldestPeerVersion && version <= kNewestPeerVersion;
}

uint64_t LittleEndian(std::string_view bytes) {
  TM_ASSERT(bytes.size() <= sizeof(uint64_t));
  uint64_t number = 0;
  for (size_t i = bytes.size(); i > 0; --i)
    number = number << 8 | static_cast<uint8_t>(bytes[i - 1]);
  return number;
}

void SetLittle(uint64_t number, char* to, size_t size) {
  TM_ASSERT(size <= sizeof number);
  for (size_t i = 0; i < size; ++i) to[i] = static_cast<char>(number >> (8 * i) & 0xFF);
}

uint64_t ChecksumOf(std::string_view frame) {
  TM_ASSERT(frame.size() >= kBodyAt);
  return XXH3_64bits_withSeed(frame.data() + kBodyAt, frame.size() - kBodyAt,
                              LittleEndian(frame.substr(0, kChecksumAt)));
}

// Fills in the header of the frame that starts at `begin` and runs to the end of `out`.
void Seal(size_t begin, uint8_t kind, uint8_t version, std::string* out) {
  const size_t length = out->size() - begin;
  TM_ASSERT(length <= std::numeric_limits<uint32_t>::max());
  char* frame = out->data() + begin;
  SetLittle(length, frame, kLengthBytes);
  frame[kLengthBytes] = static_cast<char>(kind);
  frame[kLengthBytes + 1] = static_cast<char>(version);
  SetLittle(ChecksumOf({frame, length}), frame + kChecksumAt, kBodyAt - kChecksumAt);
}

absl::Status Wrong(std::string_view field, std::string_view expected, uint64_t got) {
  return absl::InvalidArgumentError(Concat(field, ": expected ", expected, ", got ", got));
}

absl::StatusOr<server::PeerMessage> DecodeBody(const PeerKind& kind, uint8_t version,
                                               std::string_view body) {
  server::PeerMessage message;
  ByteReader in(body, kBodyAt);
  MessageByteReader fields(&in, version);
  Describe(fields, message.header);
  kind.begin(&message.body);
  DescribeBody(fields, message.body);
  const absl::Status status = in.Finish();
  if (status.ok()) return message;
  return absl::InvalidArgumentError(Concat(kind.word.name, ": ", std::string(status.message())));
}

}  // namespace

void AppendFrame(const server::PeerMessage& message, uint8_t version, std::string* out) {
  TM_ASSERT(IsSpoken(version));
  TM_ASSERT(!message.header.from.id.empty());
  TM_ASSERT(!message.header.to.id.empty());
  const size_t begin = out->size();
  // Reserve space for the entries, so that growing `out` does not copy large values again.
  const auto* const append =
      std::get_if<raft::AppendEntries>(std::get_if<raft::Body>(&message.body));
  if (append != nullptr) {
    constexpr size_t kOtherFields = 256;
    size_t bytes = kOtherFields;
    for (const raft::EntryRef& entry : append->entries) bytes += entry->SizeBytes();
    out->reserve(begin + bytes);
  }
  out->append(kBodyAt, '\0');
  ByteWriter body(out);
  MessageByteWriter<std::string> fields(&body, version);
  Describe(fields, message.header);
  DescribeBody(fields, message.body);
  Seal(begin, LabelOfBody(message.body).number, version, out);
}

void AppendNote(std::string_view text, uint8_t version, std::string* out) {
  const size_t begin = out->size();
  out->append(kBodyAt, '\0').append(text);
  Seal(begin, kKindOfNotes, version, out);
}

std::optional<std::string_view> NoteIn(std::string_view frame) {
  const bool is_note =
      frame.size() >= kBodyAt && static_cast<uint8_t>(frame[kLengthBytes]) == kKindOfNotes &&
      static_cast<uint8_t>(frame[kLengthBytes + 1]) >= kOldestPeerVersion &&
      LittleEndian(frame.substr(kChecksumAt, kBodyAt - kChecksumAt)) == ChecksumOf(frame);
  return is_note ? std::optional(frame.substr(kBodyAt)) : std::nullopt;
}

bool CompressFrame(size_t begin, std::string* out) {
  // Compress only if the frame shrinks to this percentage of its size. That excludes random text
  // such as base64, which shrinks to 75 %.
  constexpr size_t kWorthPercent = 70;
  const std::string_view frame = std::string_view(*out).substr(begin);
  const auto version = static_cast<uint8_t>(frame[kLengthBytes + 1]);
  std::string body(frame.size() * kWorthPercent / 100, '\0');
  const size_t size = ZSTD_compress(body.data(), body.size(), frame.data(), frame.size(), 1);
  if (ZSTD_isError(size)) return false;
  out->resize(begin + kBodyAt);
  out->append(body, 0, size);
  Seal(begin, kKindOfCompressed, version, out);
  return true;
}

bool IsCompressed(std::string_view frame) {
  return frame.size() >= kBodyAt && static_cast<uint8_t>(frame[kLengthBytes]) == kKindOfCompressed;
}

absl::StatusOr<std::string> DecompressFrame(std::string_view frame, size_t max_bytes) {
  if (LittleEndian(frame.substr(kChecksumAt, kBodyAt - kChecksumAt)) != ChecksumOf(frame)) {
    return absl::DataLossError("checksum: it is wrong in a compressed frame");
  }
  const std::string_view body = frame.substr(kBodyAt);
  // zstd's codes for an unknown size and for an error are huge, so they fail the limit check too.
  const uint64_t length = ZSTD_getFrameContentSize(body.data(), body.size());
  if (length > max_bytes) return Wrong("length", Concat("at most ", max_bytes, " bytes"), length);
  std::string inner(length, '\0');
  const size_t size = ZSTD_decompress(inner.data(), inner.size(), body.data(), body.size());
  if (size == length) return inner;
  return absl::InvalidArgumentError(Concat("compressed frame: ", ZSTD_getErrorName(size)));
}

absl::StatusOr<size_t> FrameLength(std::string_view bytes, size_t max_bytes) {
  TM_ASSERT(max_bytes >= kBodyAt);
  if (bytes.size() < kLengthBytes) return size_t{0};
  const uint64_t length = LittleEndian(bytes.substr(0, kLengthBytes));
  if (length >= kBodyAt && length <= max_bytes) return static_cast<size_t>(length);
  return Wrong("length", Concat(kBodyAt, " to ", max_bytes, " bytes"), length);
}

absl::StatusOr<server::PeerMessage> DecodeFrame(std::string_view frame) {
  if (frame.size() < kBodyAt) {
    return Wrong("frame", Concat(kBodyAt, " bytes or more"), frame.size());
  }
  const uint64_t length = LittleEndian(frame.substr(0, kLengthBytes));
  if (length != frame.size()) return Wrong("length", Concat(frame.size()), length);
  const auto version = static_cast<uint8_t>(frame[kLengthBytes + 1]);
  if (!IsSpoken(version)) {
    return Wrong("version", Concat(kOldestPeerVersion, " to ", kNewestPeerVersion), version);
  }
  const uint64_t checksum = LittleEndian(frame.substr(kChecksumAt, kBodyAt - kChecksumAt));
  const uint64_t of_bytes = ChecksumOf(frame);
  if (checksum != of_bytes) {
    return absl::DataLossError(Concat("checksum: expected ", of_bytes, ", got ", checksum));
  }
  const auto number = static_cast<uint8_t>(frame[kLengthBytes]);
  const PeerKind* kind = FindPeerKind(number);
  if (kind == nullptr) return Wrong("kind", Concat("one of version ", version), number);
  return DecodeBody(*kind, version, frame.substr(kBodyAt));
}

}  // namespace tidemark::wire
