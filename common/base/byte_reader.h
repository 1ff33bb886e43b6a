// Parses untrusted bytes field by field. It records the first error, and returns empty values from
// then on, so a decoder needs to check only once, at the end.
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
  // `first` is the offset of `bytes` within the enclosing data. It is added to the offsets in
  // errors.
  explicit ByteReader(std::string_view bytes, uint64_t first = 0) : bytes_(bytes), first_(first) {}

  uint8_t U8(std::string_view field) { return LittleEndian<uint8_t>(field); }
  uint32_t U32(std::string_view field) { return LittleEndian<uint32_t>(field); }
  uint64_t U64(std::string_view field) { return LittleEndian<uint64_t>(field); }
  // Reads one byte, which must be 0 or 1.
  bool Bool(std::string_view field);
  // Reads a string with a four-byte length prefix.
  std::string String(std::string_view field) { return std::string(View(field)); }
  // Like String, but returns a view into the input instead of a copy.
  std::string_view View(std::string_view field) { return Take(field, U32(field)); }
  // Reads one byte as an enum. The caller must reject unknown values.
  template <typename Kind>
  Kind Tag(std::string_view field) {
    return static_cast<Kind>(U8(field));
  }
  // Reads an element count. Fails if the remaining input cannot hold that many elements of
  // `min_bytes` each.
  size_t Count(std::string_view field, size_t min_bytes);

  // taken() returns the current offset. TakenSince returns the bytes from `begin` to that offset.
  size_t taken() const { return at_; }
  std::string_view TakenSince(size_t begin) const { return bytes_.substr(begin, at_ - begin); }
  size_t left() const { return bytes_.size() - at_; }

  // Records an error for `field`, which ends at the current offset.
  void Refuse(std::string_view field, std::string_view what);
  template <typename Kind>
  void RefuseTag(std::string_view field, Kind kind) {
    Refuse(field, Concat("unknown kind ", static_cast<int>(kind)));
  }
  // Prefixes the error's field path with `part`.
  void PlaceProblemIn(std::string_view part) { problem_ = Concat(part, ".", problem_); }
  bool ok() const { return problem_.empty(); }
  // Returns OK if there was no error and all input was consumed; otherwise DataLoss.
  absl::Status Finish();

 private:
  // Defined inline, because most decoded fields are numbers.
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
