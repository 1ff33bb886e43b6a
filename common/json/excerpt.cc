#include "common/json/excerpt.h"

#include <cstddef>
#include <string>
#include <string_view>

#include "common/base/concat.h"
#include "common/base/utf8.h"

namespace tidemark::json {
namespace {

void AppendEscaped(char c, std::string* out) {
  if (c == '\\') {
    out->append("\\\\");
  } else if (c >= ' ' && c <= '~') {
    out->push_back(c);
  } else {
    out->append("\\x");
    AppendHex(static_cast<unsigned char>(c), 2, out);
  }
}

}  // namespace

std::string Shortened(std::string_view text, size_t max_bytes) {
  return Truncated(text, max_bytes, "...");
}

std::string Escaped(std::string_view bytes, size_t max_bytes) {
  std::string out;
  for (char c : bytes.substr(0, max_bytes)) AppendEscaped(c, &out);
  if (bytes.size() > max_bytes) out.append("...");
  return out;
}

}  // namespace tidemark::json
