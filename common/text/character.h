// Splits untrusted text into UTF-8 characters, for the functions that escape it.
#ifndef TIDEMARK_COMMON_TEXT_CHARACTER_H_
#define TIDEMARK_COMMON_TEXT_CHARACTER_H_

#include <cstdint>
#include <string_view>

namespace tidemark {

struct Character {
  std::string_view bytes;
  uint32_t code = 0xFFFD;  // The code point, or U+FFFD for a byte that is not valid UTF-8.
  // Whether the character is safe to print unescaped. False for control characters, line and
  // paragraph separators, bidirectional controls, and invalid UTF-8.
  bool plain = false;
};

// Removes the first character from `*text`, which must not be empty. A byte that is not part of
// valid UTF-8 counts as one character.
Character TakeCharacter(std::string_view* text);

}  // namespace tidemark

#endif  // TIDEMARK_COMMON_TEXT_CHARACTER_H_
