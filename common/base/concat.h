// Concat replaces absl::StrCat, which rejects std::string_view in builds of abseil where
// absl::string_view is a different type.
#ifndef TIDEMARK_COMMON_BASE_CONCAT_H_
#define TIDEMARK_COMMON_BASE_CONCAT_H_

#include <charconv>
#include <concepts>
#include <cstdint>
#include <string>
#include <string_view>

namespace tidemark {

inline void AppendPiece(std::string_view piece, std::string* out) { out->append(piece); }

template <std::integral Integer>
void AppendPiece(Integer number, std::string* out) {
  char digits[24];
  out->append(digits, std::to_chars(digits, digits + sizeof digits, number).ptr);
}

// Appends strings unchanged and integers in decimal.
template <typename... Pieces>
void ConcatTo(std::string* out, const Pieces&... pieces) {
  (AppendPiece(pieces, out), ...);
}

template <typename... Pieces>
std::string Concat(const Pieces&... pieces) {
  std::string out;
  ConcatTo(&out, pieces...);
  return out;
}

// Writes the lowest `digits` hexadecimal digits of `number`, in lower case, padded with zeros.
// Returns a pointer past the last digit.
inline char* WriteHex(uint64_t number, int digits, char* at) {
  for (int shift = (digits - 1) * 4; shift >= 0; shift -= 4) {
    *at++ = "0123456789abcdef"[(number >> shift) & 0xF];
  }
  return at;
}

// Like WriteHex, but appends to a string. `digits` is at most 16.
inline void AppendHex(uint64_t number, int digits, std::string* out) {
  char text[16];
  out->append(text, WriteHex(number, digits, text));
}

}  // namespace tidemark

#endif  // TIDEMARK_COMMON_BASE_CONCAT_H_
