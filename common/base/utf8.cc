#include "common/base/utf8.h"

#include <algorithm>
#include <boost/nowide/utf/utf.hpp>

#include "common/base/concat.h"

namespace tidemark {

using Utf8Traits = boost::nowide::utf::utf_traits<char>;

bool IsContinuationByte(char byte) { return Utf8Traits::is_trail(byte); }

size_t CountCodePoints(std::string_view text) {
  return static_cast<size_t>(std::ranges::count_if(text, Utf8Traits::is_lead));
}

size_t BoundaryAtOrBefore(std::string_view text, size_t position) {
  if (position >= text.size()) return text.size();
  while (position > 0 && IsContinuationByte(text[position])) --position;
  return position;
}

size_t BoundaryAtOrAfter(std::string_view text, size_t position) {
  while (position < text.size() && IsContinuationByte(text[position])) ++position;
  return std::min(position, text.size());
}

std::string Truncated(std::string_view text, size_t max_bytes, std::string_view ellipsis) {
  if (text.size() <= max_bytes) return std::string(text);
  return Concat(text.substr(0, BoundaryAtOrBefore(text, max_bytes)), ellipsis);
}

std::optional<uint32_t> TakeCodePoint(std::string_view* text) {
  auto end = text->begin();
  const uint32_t code_point = Utf8Traits::decode(end, text->end());
  const bool is_valid = boost::nowide::utf::is_valid_codepoint(code_point);
  text->remove_prefix(is_valid ? static_cast<size_t>(end - text->begin()) : 1);
  return is_valid ? std::optional(code_point) : std::nullopt;
}

char* WriteUtf8(uint32_t code_point, char* out) { return Utf8Traits::encode(code_point, out); }

}  // namespace tidemark
