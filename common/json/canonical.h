// Recognizes canonical JSON (Json::Canonical), which can be stored as it is.
#ifndef TIDEMARK_COMMON_JSON_CANONICAL_H_
#define TIDEMARK_COMMON_JSON_CANONICAL_H_

#include <cstddef>
#include <string_view>

namespace tidemark::json {

// Returns the length of the array or object at the start of `text`, if it is valid, canonical and
// nested no deeper than `max_depth`; otherwise zero. Also returns zero for two rare cases that may
// be canonical: an escape in a key, and "\u" in a string.
size_t CanonicalPrefix(std::string_view text, int max_depth);

}  // namespace tidemark::json

#endif  // TIDEMARK_COMMON_JSON_CANONICAL_H_
