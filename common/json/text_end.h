// Buffers many small appends to a string. Appending each piece directly would check the capacity,
// call memcpy and write a terminator every time.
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

// Call Settle to flush the buffered pieces to the string.
class TextEnd {
 public:
  explicit TextEnd(std::string* text) : text_(text) {}
  TextEnd(const TextEnd&) = delete;
  TextEnd& operator=(const TextEnd&) = delete;

  // Returns buffer space for up to `size` bytes, which must be small. After writing, the caller
  // passes the end of its data to Extend.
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
  // PutQuoted and PutAsMessageText are buffered versions of AppendQuoted and AppendAsMessageText.
  [[gnu::always_inline]] void PutQuoted(std::string_view text) {
    // Fast path for texts shorter than eight bytes, because most texts are short names.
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
  void PutAsMessageText(std::string_view canonical);

  // Flushes the buffer to the string, and returns the string. More pieces may follow.
  std::string* Settle();

 private:
  size_t room() const { return static_cast<size_t>(waiting_ + sizeof waiting_ - at_); }
  void PutLong(std::string_view piece);
  void PutLongQuoted(std::string_view text);
  void PutEscaped(std::string_view text);

  std::string* text_;
  char* at_ = waiting_;
  char waiting_[512];  // holds unflushed bytes up to `at_`
};

}  // namespace tidemark::json

#endif  // TIDEMARK_COMMON_JSON_TEXT_END_H_
