#include "common/text/file_name.h"

#include <cstddef>

#include "absl/strings/ascii.h"
#include "common/base/concat.h"
#include "xxhash.h"

namespace tidemark {

std::string FileNameFor(std::string_view text) {
  static constexpr char kHex[] = "0123456789ABCDEF";
  std::string name;
  for (const char c : text) {
    const auto byte = static_cast<unsigned char>(c);
    if (absl::ascii_isalnum(byte) || c == '_' || c == '-') {
      name += c;
    } else {
      name += {'%', kHex[byte >> 4], kHex[byte & 15]};
    }
  }
  // Stay below the 255-byte limit for file names, because callers may append to this name.
  constexpr size_t kMax = 200;
  if (name.size() <= kMax) return name;
  constexpr int kHashDigits = 16;
  name.resize(kMax - 1 - kHashDigits);
  name += '~';
  AppendHex(XXH3_64bits(text.data(), text.size()), kHashDigits, &name);
  return name;
}

}  // namespace tidemark
