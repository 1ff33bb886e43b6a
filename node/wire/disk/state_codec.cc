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
constexpr size_t kFrameBytes = kKindBytes + 4;  // kind plus length

class PartWriter : public ByteFieldWriter<std::string> {
 public:
  using ByteFieldWriter::ByteFieldWriter;

  void OptionalNumber(std::string_view /*name*/, const std::optional<uint64_t>& number) {
    out()->Bool(number.has_value());
    if (number) out()->U64(*number);
  }
  void View(std::string_view /*name*/, std::string_view text) { out()->String(text); }
  static bool GoesOn(bool needed) { return needed; }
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
  bool GoesOn(bool /*needed*/) { return in()->left() >= sizeof(uint64_t); }
};

void SetLength(size_t at, size_t length, std::string* out) {
  TM_ASSERT(length <= std::numeric_limits<uint32_t>::max());
  for (size_t i = 0; i < 4; ++i) (*out)[at + i] = static_cast<char>(length >> (8 * i) & 0xFF);
}

// Returns the size of the part at the front of `bytes`. REQUIRES: bytes.size() >= kFrameBytes.
size_t PartBytes(std::string_view bytes) {
  TM_ASSERT(bytes.size() >= kFrameBytes);
  return kFrameBytes + ByteReader(bytes.substr(kKindBytes)).U32("length");
}

}  // namespace

void AppendStatePart(const kv::StatePart& part, std::string* out) {
  ByteWriter writer(out);
  PartWriter fields(&writer);
  fields.Choice("part", part.index(), kv::kStateParts.words());
  const size_t length_at = out->size();
  writer.U32(0);
  std::visit([&](const auto& one) { Describe(fields, one); }, part);
  TM_ASSERT(out->size() >= length_at + 4);
  SetLength(length_at, out->size() - length_at - 4, out);
}

absl::Status StateReader::Feed(std::string_view bytes) {
  while (status_.ok() && !begun_.empty() && !bytes.empty()) Complete(&bytes);
  if (begun_.empty()) bytes.remove_prefix(TakeWhole(bytes));
  if (status_.ok()) begun_.append(bytes);
  return status_;
}

absl::Status StateReader::Finish() {
  if (status_.ok() && !begun_.empty()) {
    status_ = absl::DataLossError(Concat("the part of the state at byte ", offset_,
                                         " is cut off: ", begun_.size(), " bytes of it are there"));
  }
  return status_;
}

size_t StateReader::TakeWhole(std::string_view bytes) {
  TM_ASSERT(begun_.empty());
  size_t at = 0;
  while (status_.ok() && bytes.size() - at >= kFrameBytes) {
    const size_t size = PartBytes(bytes.substr(at));
    if (size > bytes.size() - at) break;
    TakePart(bytes.substr(at, size));
    at += size;
  }
  return at;
}

void StateReader::TakePart(std::string_view part) {
  TM_ASSERT(status_.ok() && part.size() == PartBytes(part));
  ByteReader in(part, offset_);
  PartReader fields(&in);
  size_t kind = 0;
  fields.Choice("part", kind, kv::kStateParts.words());
  in.U32("length");
  kv::StatePart read;
  kv::kStateParts.Emplace(kind, &read);
  std::visit([&](auto& one) { Describe(fields, one); }, read);
  status_ = in.Finish();
  if (status_.ok()) status_ = take_(read);
  if (!status_.ok()) {
    status_ = absl::DataLossError(
        Concat("the part of the state at byte ", offset_, ": ", std::string(status_.message())));
  }
  offset_ += part.size();
}

void StateReader::Complete(std::string_view* bytes) {
  TM_ASSERT(!begun_.empty() && !bytes->empty());
  const size_t whole = begun_.size() < kFrameBytes ? kFrameBytes : PartBytes(begun_);
  TM_ASSERT(whole > begun_.size());
  const size_t lacking = std::min(whole - begun_.size(), bytes->size());
  begun_.append(bytes->substr(0, lacking));
  bytes->remove_prefix(lacking);
  if (begun_.size() < kFrameBytes || begun_.size() < PartBytes(begun_)) return;
  TakePart(begun_);
  begun_.clear();
}

}  // namespace tidemark::wire
