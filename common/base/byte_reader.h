// Bytes from outside, taken off one field after the other. The first field that is wrong is noted;
// from then on every field is empty, so that a decoder asks once, at its end.
#ifndef TIDEMARK_COMMON_BASE_BYTE_READER_H_
#define TIDEMARK_COMMON_BASE_BYTE_READER_H_

#include <bit>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "common/base/concat.h"

namespace tidemark {

class ByteReader {
 public:
  // Errors count bytes from `first` on: where `bytes` stand in what they are a part of.
  explicit ByteReader(std::string_view bytes, uint64_t first = 0) : bytes_(bytes), first_(first) {}

  uint8_t U8(std::string_view field) { return LittleEndian<uint8_t>(field); }
  uint32_t U32(std::string_view field) { return LittleEndian<uint32_t>(field); }
  uint64_t U64(std::string_view field) { return LittleEndian<uint64_t>(field); }
  // One byte, zero or one.
  bool Bool(std::string_view field);
  // A length of four bytes and as many bytes.
  std::string String(std::string_view field) { return std::string(View(field)); }
  // The same, as it lies there.
  std::string_view View(std::string_view field) { return Take(field, U32(field)); }
  // One byte that is one of an enumeration's numbers: the caller knows them, and refuses others.
  template <typename Kind>
  Kind Tag(std::string_view field) {
    return static_cast<Kind>(U8(field));
  }
  // How many things of at least `min_bytes` each follow: no more than there is room for.
  size_t Count(std::string_view field, size_t min_bytes);

  // The number of bytes read so far, and the bytes read since that number was `begin`.
  size_t taken() const { return at_; }
  std::string_view TakenSince(size_t begin) const { return bytes_.substr(begin, at_ - begin); }
  size_t left() const { return bytes_.size() - at_; }

  // Notes that `field`, which ended here, is wrong.
  void Refuse(std::string_view field, std::string_view what);
  template <typename Kind>
  void RefuseTag(std::string_view field, Kind kind) {
    Refuse(field, Concat("unknown kind ", static_cast<int>(kind)));
  }
  // Adds to the error that the wrong field is in `part`.
  void PlaceProblemIn(std::string_view part) { problem_ = Concat(part, ".", problem_); }
  bool ok() const { return problem_.empty(); }
  // OK if all was well and nothing is left; else DataLoss.
  absl::Status Finish();

 private:
  // Most of what a node decodes are numbers, so this is inline.
  template <typename Number>
  Number LittleEndian(std::string_view field) {
    static_assert(std::endian::native == std::endian::little);
    Number value = 0;
    const std::string_view taken = Take(field, sizeof value);
    if (taken.size() == sizeof value) std::memcpy(&value, taken.data(), sizeof value);
    return value;
  }
  // Returns the next `size` bytes, or none if there is an error.
  std::string_view Take(std::string_view field, size_t size) {
    if (!ok()) return "";
    if (size > bytes_.size() - at_) return RefuseSize(field, size);
    at_ += size;
    return {bytes_.data() + at_ - size, size};
  }
  std::string_view RefuseSize(std::string_view field, size_t size);

  std::string_view bytes_;
  uint64_t first_;
  size_t at_ = 0;
  std::string problem_;
};

}  // namespace tidemark

#endif  // TIDEMARK_COMMON_BASE_BYTE_READER_H_
