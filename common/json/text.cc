// Low-level functions that write JSON text without building a tree.
#include <bit>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <string>
#include <string_view>

#include "common/base/assert.h"
#include "common/base/concat.h"
#include "common/json/eight_bytes.h"
#include "common/json/integer.h"
#include "common/json/json.h"
#include "common/json/skip.h"
#include "common/json/text_end.h"

namespace tidemark::json {
namespace {

bool NeedsEscape(char c) { return static_cast<unsigned char>(c) < 0x20 || c == '"' || c == '\\'; }

// Copies eight bytes, and returns false if one of them may need an escape.
bool CopyEight(uint64_t word, char* to) {
  std::memcpy(to, &word, sizeof word);
  return NotPlain(word) == 0;
}

// Copies a text of at least eight bytes. Returns false, possibly early, if a byte may need an
// escape.
bool CopyLong(std::string_view text, char* to) {
  TM_ASSERT(text.size() >= 8);
  const size_t last = text.size() - 8;
  for (size_t i = 0; i < last; i += 8) {
    if (!CopyEight(EightBytesAt(text.data() + i), to + i)) return false;
  }
  return CopyEight(EightBytesAt(text.data() + last), to + last);
}

void AppendEscape(char c, std::string* out) {
  TM_ASSERT(NeedsEscape(c));
  switch (c) {
    case '"':
      out->append("\\\"");
      return;
    case '\\':
      out->append("\\\\");
      return;
    case '\b':
      out->append("\\b");
      return;
    case '\f':
      out->append("\\f");
      return;
    case '\n':
      out->append("\\n");
      return;
    case '\r':
      out->append("\\r");
      return;
    case '\t':
      out->append("\\t");
      return;
    default:
      out->append("\\u");
      AppendHex(static_cast<unsigned char>(c), 4, out);
  }
}

// Only arrays and objects contain separators.
bool MayHaveSeparators(std::string_view canonical) {
  return canonical.starts_with('[') || canonical.starts_with('{');
}

}  // namespace

// Splits the number into groups of four, two and then one digit. Each step divides all groups with
// a single 64-bit multiplication (SWAR). This takes a third of the time of to_chars, which matters
// because each reply has several numbers.
char* WriteSmallInteger(uint32_t number, char* at) {
  TM_ASSERT(number < 100'000'000);
  const uint64_t halves = number / 10'000 | uint64_t{number % 10'000} << 32;
  // Divides each group of four digits by 100.
  const uint64_t hundreds = halves * 10'486 >> 20 & 0x0000007F0000007F;
  const uint64_t quarters = hundreds | (halves - 100 * hundreds) << 16;
  // Divides each pair of digits by 10.
  const uint64_t tens = quarters * 103 >> 10 & 0x000F000F000F000F;
  const uint64_t digits = tens | (quarters - 10 * tens) << 8;
  // Count the leading zeros to drop. The last digit stays even if it is zero.
  const int leading_zeros = std::countr_zero(digits | uint64_t{1} << 56) / 8;
  const uint64_t text = (digits | 0x3030303030303030) >> 8 * leading_zeros;
  std::memcpy(at, &text, sizeof text);
  return at + 8 - leading_zeros;
}

void AppendQuoted(std::string_view text, std::string* out) {
  out->reserve(out->size() + text.size() + 2);
  out->push_back('"');
  size_t copied = 0;
  size_t i = 0;
  while (i + 8 <= text.size() && NotPlain(EightBytesAt(text.data() + i)) == 0) i += 8;
  for (; i < text.size(); ++i) {
    if (!NeedsEscape(text[i])) continue;
    out->append(text, copied, i - copied);
    AppendEscape(text[i], out);
    copied = i + 1;
  }
  out->append(text, copied);
  out->push_back('"');
}

void AppendAsMessageText(std::string_view canonical, std::string* out) {
  if (!MayHaveSeparators(canonical)) {
    out->append(canonical);
    return;
  }
  size_t copied = 0;
  for (size_t i = 0; i < canonical.size();) {
    char c = canonical[i];
    i = c == '"' ? SkipString(canonical, i) : i + 1;
    if (c != ':' && c != ',') continue;
    out->append(canonical, copied, i - copied);
    out->push_back(' ');
    copied = i;
  }
  out->append(canonical, copied);
}

void TextEnd::PutLongQuoted(std::string_view text) {
  const size_t size = text.size();
  if (room() < size + 2 || !CopyLong(text, at_ + 1)) return PutEscaped(text);
  at_[0] = at_[size + 1] = '"';
  at_ += size + 2;
}

std::string* TextEnd::Settle() {
  text_->append(waiting_, static_cast<size_t>(at_ - waiting_));
  at_ = waiting_;
  return text_;
}

[[gnu::noinline]] void TextEnd::PutLong(std::string_view piece) { Settle()->append(piece); }

[[gnu::noinline]] void TextEnd::PutEscaped(std::string_view text) { AppendQuoted(text, Settle()); }

void TextEnd::PutAsMessageText(std::string_view canonical) {
  MayHaveSeparators(canonical) ? AppendAsMessageText(canonical, Settle()) : Put(canonical);
}

}  // namespace tidemark::json
