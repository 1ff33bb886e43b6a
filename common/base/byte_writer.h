// Serializes fields for ByteReader: numbers are little-endian, and strings are length-prefixed.
#ifndef TIDEMARK_COMMON_BASE_BYTE_WRITER_H_
#define TIDEMARK_COMMON_BASE_BYTE_WRITER_H_

#include <bit>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <limits>
#include <string>
#include <string_view>

#include "common/base/assert.h"

namespace tidemark {

// `Sink` has push_back(char) and append(const char*, size_t), as std::string does.
template <typename Sink>
class BasicByteWriter {
 public:
  explicit BasicByteWriter(Sink* out) : out_(out) {}

  // Writes an enum as one byte.
  template <typename Kind>
  void Tag(Kind kind) {
    out_->push_back(static_cast<char>(kind));
  }
  void Bool(bool value) { out_->push_back(value ? '\1' : '\0'); }
  void U32(uint32_t value) { LittleEndian(value); }
  void U64(uint64_t value) { LittleEndian(value); }
  void Size(size_t size) {
    TM_ASSERT(size <= std::numeric_limits<uint32_t>::max());
    U32(static_cast<uint32_t>(size));
  }
  void String(std::string_view text) {
    Size(text.size());
    Raw(text);
  }
  // Writes `bytes` without a length prefix, so the reader must know the length.
  void Raw(std::string_view bytes) { out_->append(bytes.data(), bytes.size()); }

 private:
  template <typename Number>
  void LittleEndian(Number value) {
    static_assert(std::endian::native == std::endian::little);
    char bytes[sizeof value];
    std::memcpy(bytes, &value, sizeof value);
    out_->append(bytes, sizeof value);
  }

  Sink* out_;
};
using ByteWriter = BasicByteWriter<std::string>;

// A sink that counts the bytes and drops them.
struct ByteCount {
  size_t size = 0;
  void push_back(char /*byte*/) { ++size; }
  void append(const char* /*bytes*/, size_t count) { size += count; }
};

// A sink that writes to the buffer at `to`, which the caller must make large enough.
struct ByteFill {
  char* to;
  void push_back(char byte) { *to++ = byte; }
  void append(const char* bytes, size_t count) {
    if (count != 0) std::memcpy(to, bytes, count);
    to += count;
  }
};

}  // namespace tidemark

#endif  // TIDEMARK_COMMON_BASE_BYTE_WRITER_H_
