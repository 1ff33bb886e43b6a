// Takes text from outside apart, for the functions that escape it.
#ifndef TIDEMARK_COMMON_TEXT_CHARACTER_H_
#define TIDEMARK_COMMON_TEXT_CHARACTER_H_

#include <cstdint>
#include <string_view>

namespace tidemark {

struct Character {
  std::string_view bytes;
  uint32_t code = 0xFFFD;  // the replacement character stands for a byte that is not UTF-8
  // Whether it may be shown as it is. False for control characters, line and paragraph separators,
  // what changes the direction of the text, and bytes that are not UTF-8.
  bool plain = false;
};

// Removes the first character from `*text`, which must not be empty. A byte that is not part of
// valid UTF-8 counts as one character.
Character TakeCharacter(std::string_view* text);

}  // namespace tidemark

#endif  // TIDEMARK_COMMON_TEXT_CHARACTER_H_
