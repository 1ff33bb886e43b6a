// Recognizes canonical JSON (Json::Canonical), which can be stored as it is.
#ifndef TIDEMARK_COMMON_JSON_CANONICAL_H_
#define TIDEMARK_COMMON_JSON_CANONICAL_H_

#include <cstddef>
#include <string_view>

namespace tidemark::json {

// Returns the size of the array or object with which `text` begins, if that is valid, canonical and
// nested no deeper than `max_depth`. Otherwise returns zero. It also does so for two rare things
// that may be canonical: an escape in a key, and "\u" in a string.
size_t CanonicalPrefix(std::string_view text, int max_depth);

}  // namespace tidemark::json

#endif  // TIDEMARK_COMMON_JSON_CANONICAL_H_
