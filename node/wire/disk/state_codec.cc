#include "node/wire/disk/state_codec.h"

#include <algorithm>
#include <cstdint>
#include <limits>
#include <optional>
#include <string>
#include <string_view>
#include <variant>

#include "common/base/assert.h"
#include "common/base/byte_fields.h"
#include "common/base/byte_reader.h"
#include "common/base/byte_writer.h"
#include "common/base/concat.h"
#include "common/base/described.h"
#include "node/wire/disk/state_fields.h"

namespace tidemark::wire {
namespace {

constexpr size_t kKindBytes = 1;
constexpr size_t kPartHeaderBytes = kKindBytes + 4;  // kind plus length

class PartWriter : public ByteFieldWriter<std::string> {
 public:
  using ByteFieldWriter::ByteFieldWriter;

  void OptionalNumber(std::string_view /*name*/, const std::optional<uint64_t>& number) {
    out()->Bool(number.has_value());
    if (number) out()->U64(*number);
  }
  void View(std::string_view /*name*/, std::string_view text) { out()->String(text); }
  static bool HasMoreFields(bool has_more) { return has_more; }
};

class PartReader : public ByteFieldReader {
 public:
  using ByteFieldReader::ByteFieldReader;

  // Allow an empty node name and incarnation, because a client's deduplication record has neither.
  void Name(std::string_view name, std::string& node) { NameOrNull(name, node); }
  template <typename Number>
  void Identity(std::string_view name, Number& identity) {
    Bits(name, identity);
  }
  void OptionalNumber(std::string_view name, std::optional<uint64_t>& number) {
    if (in()->Bool(name)) number = in()->U64(name);
  }
  void View(std::string_view name, std::string_view& text) { text = in()->View(name); }
  bool HasMoreFields(bool /*needed*/) { return in()->left() >= sizeof(uint64_t); }
};

void SetLength(size_t offset, size_t length, std::string* out) {
  TM_ASSERT(length <= std::numeric_limits<uint32_t>::max());
  for (size_t i = 0; i < 4; ++i) (*out)[offset + i] = static_cast<char>(length >> (8 * i) & 0xFF);
}

// Returns the size of the part at the front of `bytes`. REQUIRES: bytes.size() >= kPartHeaderBytes.
size_t PartBytes(std::string_view bytes) {
  TM_ASSERT(bytes.size() >= kPartHeaderBytes);
  return kPartHeaderBytes + ByteReader(bytes.substr(kKindBytes)).U32("length");
}

}  // namespace

void AppendStatePart(const kv::StatePart& part, std::string* out) {
  ByteWriter writer(out);
  PartWriter fields(&writer);
  fields.Choice("part", part.index(), kv::kStateParts.words());
  const size_t length_offset = out->size();
  writer.U32(0);
  std::visit([&](const auto& alternative) { Describe(fields, alternative); }, part);
  TM_ASSERT(out->size() >= length_offset + 4);
  SetLength(length_offset, out->size() - length_offset - 4, out);
}

absl::Status StateReader::Feed(std::string_view bytes) {
  while (status_.ok() && !partial_part_.empty() && !bytes.empty()) ContinuePartialPart(&bytes);
  if (partial_part_.empty()) bytes.remove_prefix(DecodeCompleteParts(bytes));
  if (status_.ok()) partial_part_.append(bytes);
  return status_;
}

absl::Status StateReader::Finish() {
  if (status_.ok() && !partial_part_.empty()) {
    status_ = absl::DataLossError(Concat("the part of the state at byte ", offset_, " is cut off: ",
                                         partial_part_.size(), " bytes of it are there"));
  }
  return status_;
}

size_t StateReader::DecodeCompleteParts(std::string_view bytes) {
  TM_ASSERT(partial_part_.empty());
  size_t consumed_bytes = 0;
  while (status_.ok() && bytes.size() - consumed_bytes >= kPartHeaderBytes) {
    const size_t part_bytes = PartBytes(bytes.substr(consumed_bytes));
    if (part_bytes > bytes.size() - consumed_bytes) break;
    DecodePart(bytes.substr(consumed_bytes, part_bytes));
    consumed_bytes += part_bytes;
  }
  return consumed_bytes;
}

void StateReader::DecodePart(std::string_view part) {
  TM_ASSERT(status_.ok() && part.size() == PartBytes(part));
  ByteReader in(part, offset_);
  PartReader fields(&in);
  size_t kind = 0;
  fields.Choice("part", kind, kv::kStateParts.words());
  in.U32("length");
  kv::StatePart decoded;
  kv::kStateParts.Emplace(kind, &decoded);
  std::visit([&](auto& alternative) { Describe(fields, alternative); }, decoded);
  status_ = in.Finish();
  if (status_.ok()) status_ = on_part_(decoded);
  if (!status_.ok()) {
    status_ = absl::DataLossError(
        Concat("the part of the state at byte ", offset_, ": ", std::string(status_.message())));
  }
  offset_ += part.size();
}

void StateReader::ContinuePartialPart(std::string_view* bytes) {
  TM_ASSERT(!partial_part_.empty() && !bytes->empty());
  const size_t needed_bytes =
      partial_part_.size() < kPartHeaderBytes ? kPartHeaderBytes : PartBytes(partial_part_);
  TM_ASSERT(needed_bytes > partial_part_.size());
  const size_t copy_bytes = std::min(needed_bytes - partial_part_.size(), bytes->size());
  partial_part_.append(bytes->substr(0, copy_bytes));
  bytes->remove_prefix(copy_bytes);
  if (partial_part_.size() < kPartHeaderBytes || partial_part_.size() < PartBytes(partial_part_)) {
    return;
  }
  DecodePart(partial_part_);
  partial_part_.clear();
}

}  // namespace tidemark::wire
