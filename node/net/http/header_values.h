// Helpers for parsing HTTP header values.
#ifndef TIDEMARK_NODE_NET_HTTP_HEADER_VALUES_H_
#define TIDEMARK_NODE_NET_HTTP_HEADER_VALUES_H_

#include <algorithm>
#include <string_view>

#include "absl/strings/match.h"

namespace tidemark::http {

// Compares two strings, ignoring ASCII case.
inline bool EqualsIgnoreCase(std::string_view a, std::string_view b) {
  return absl::EqualsIgnoreCase({a.data(), a.size()}, {b.data(), b.size()});
}

// Returns the part of `*text` before the first `separator`, and removes that part and the separator
// from `*text`.
inline std::string_view TakeUntil(char separator, std::string_view* text) {
  const std::string_view first = text->substr(0, text->find(separator));
  text->remove_prefix(std::min(first.size() + 1, text->size()));
  return first;
}

inline std::string_view TrimSpaces(std::string_view text) {
  text.remove_prefix(std::min(text.find_first_not_of(" \t"), text.size()));
  return text.substr(0, text.find_last_not_of(" \t") + 1);
}

// Returns "application/json" for "application/json; charset=utf-8".
inline std::string_view MediaType(std::string_view value) {
  return TrimSpaces(TakeUntil(';', &value));
}

}  // namespace tidemark::http

#endif  // TIDEMARK_NODE_NET_HTTP_HEADER_VALUES_H_
