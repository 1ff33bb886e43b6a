// Writes many small pieces at the end of a string. A string that appended each of them would look
// at its capacity, call memcpy and write a terminator each time.
#ifndef TIDEMARK_COMMON_JSON_TEXT_END_H_
#define TIDEMARK_COMMON_JSON_TEXT_END_H_

#include <cstddef>
#include <cstdint>
#include <cstring>
#include <string>
#include <string_view>

#include "common/base/assert.h"
#include "common/base/short_text.h"
#include "common/json/eight_bytes.h"

namespace tidemark::json {

// The string has all pieces only after Settle.
class TextEnd {
 public:
  explicit TextEnd(std::string* text) : text_(text) {}
  TextEnd(const TextEnd&) = delete;
  TextEnd& operator=(const TextEnd&) = delete;

  // Returns a place for up to `size` bytes, which must be few. The caller writes some and tells
  // Extend where they end.
  [[gnu::always_inline]] char* Room(size_t size) {
    TM_ASSERT(size <= sizeof waiting_);
    if (size > room()) Settle();
    return at_;
  }
  void Extend(char* at) { at_ = at; }
  [[gnu::always_inline]] void Put(std::string_view piece) {
    if (piece.size() > room()) return PutLong(piece);
    std::memcpy(at_, piece.data(), piece.size());
    at_ += piece.size();
  }
  // Do the same as AppendQuoted and AppendSpacedText.
  [[gnu::always_inline]] void PutQuoted(std::string_view text) {
    // Most texts are names of a few letters.
    const size_t size = text.size();
    if (size >= 8) return PutLongQuoted(text);
    constexpr uint64_t kSpaces = 0x2020202020202020;
    const uint64_t word = FewBytesAt(text.data(), size) | kSpaces << 8 * size;
    if (NotPlain(word) != 0 || room() < sizeof word + 2) return PutEscaped(text);
    char* const at = at_;
    std::memcpy(at + 1, &word, sizeof word);
    at[0] = at[size + 1] = '"';
    at_ = at + size + 2;
  }
  void PutSpaced(std::string_view canonical);

  // Returns the string, which now ends where the last piece does. More pieces may follow.
  std::string* Settle();

 private:
  size_t room() const { return static_cast<size_t>(waiting_ + sizeof waiting_ - at_); }
  void PutLong(std::string_view piece);
  void PutLongQuoted(std::string_view text);
  void PutEscaped(std::string_view text);

  std::string* text_;
  char* at_ = waiting_;
  char waiting_[512];  // the pieces up to `at_` are not in the string yet
};

}  // namespace tidemark::json

#endif  // TIDEMARK_COMMON_JSON_TEXT_END_H_
