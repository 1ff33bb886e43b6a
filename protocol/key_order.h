// The order of keys, which are canonical JSON texts. Strings come first, ordered by their unescaped
// UTF-8 bytes. All other keys follow, by length and then by bytes, which sorts natural numbers
// numerically.
#ifndef TIDEMARK_PROTOCOL_KEY_ORDER_H_
#define TIDEMARK_PROTOCOL_KEY_ORDER_H_

#include <string_view>

namespace tidemark::protocol {

inline bool IsStringKey(std::string_view key) { return key.size() >= 2 && key.front() == '"'; }

// Returns a number that is negative if `a` comes first, zero if both are equal, else positive.
int CompareKeys(std::string_view a, std::string_view b);
inline bool KeyLess(std::string_view a, std::string_view b) { return CompareKeys(a, b) < 0; }

// Returns whether `key` is a string that begins with the JSON string `prefix`. Such keys are
// adjacent in key order, and none sorts before `prefix`. Comparing the escaped texts suffices,
// because canonical JSON has one spelling per character.
inline bool HasKeyPrefix(std::string_view key, std::string_view prefix) {
  return key.starts_with(prefix.substr(0, prefix.size() - 1));
}

}  // namespace tidemark::protocol

#endif  // TIDEMARK_PROTOCOL_KEY_ORDER_H_
