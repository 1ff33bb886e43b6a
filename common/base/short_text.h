// Reads and compares strings of a few bytes, such as names and most keys, without the overhead of
// calling memcpy or memcmp.
#ifndef TIDEMARK_COMMON_BASE_SHORT_TEXT_H_
#define TIDEMARK_COMMON_BASE_SHORT_TEXT_H_

#include <bit>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <string_view>

namespace tidemark {

static_assert(std::endian::native == std::endian::little, "the first byte is the lowest");

// Loads `size` bytes, at most eight, into a zero-extended little-endian integer.
inline uint64_t FewBytesAt(const char* at, size_t size) {
  if (size == 0) return 0;
  if (size < 4) {
    const auto byte = [at](size_t i) { return uint64_t{static_cast<uint8_t>(at[i])} << 8 * i; };
    return byte(0) | byte(size / 2) | byte(size - 1);
  }
  uint32_t first = 0;
  uint32_t last = 0;
  std::memcpy(&first, at, 4);
  std::memcpy(&last, at + size - 4, 4);
  return uint64_t{last} << 8 * (size - 4) | first;
}

// Returns a == b, with a fast path for short or different strings.
inline bool SameText(std::string_view a, std::string_view b) {
  if (a.size() != b.size()) return false;
  if (a.empty()) return true;
  if (a.front() != b.front() || a.back() != b.back()) return false;
  return a.size() <= 2 || std::memcmp(a.data(), b.data(), a.size()) == 0;
}

}  // namespace tidemark

#endif  // TIDEMARK_COMMON_BASE_SHORT_TEXT_H_
