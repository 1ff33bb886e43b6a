// Looks at eight bytes of a string at a time.
#ifndef TIDEMARK_COMMON_JSON_EIGHT_BYTES_H_
#define TIDEMARK_COMMON_JSON_EIGHT_BYTES_H_

#include <bit>
#include <cstddef>
#include <cstdint>
#include <cstring>

namespace tidemark::json {

static_assert(std::endian::native == std::endian::little, "the first byte is the lowest");

inline uint64_t EightBytesAt(const char* at) {
  uint64_t word = 0;
  std::memcpy(&word, at, sizeof word);
  return word;
}

// Returns a mask with 0xFF for each byte that is a control character, a quote, a backslash or
// non-ASCII, and 0 for each byte that can appear verbatim in a JSON string.
inline uint64_t NotPlain(uint64_t word) {
  using Bytes [[gnu::vector_size(8)]] = signed char;  // bytes from 0x80 up are negative
  Bytes bytes;
  std::memcpy(&bytes, &word, sizeof word);
  const Bytes found = (bytes < ' ') | (bytes == '"') | (bytes == '\\');
  std::memcpy(&word, &found, sizeof word);
  return word;
}

// Returns a mask with 0xFF for each byte that is not a digit.
inline uint64_t NoDigit(uint64_t word) {
  using Bytes [[gnu::vector_size(8)]] = signed char;
  Bytes bytes;
  std::memcpy(&bytes, &word, sizeof word);
  const Bytes found = (bytes < '0') | (bytes > '9');
  std::memcpy(&word, &found, sizeof word);
  return word;
}

}  // namespace tidemark::json

#endif  // TIDEMARK_COMMON_JSON_EIGHT_BYTES_H_
