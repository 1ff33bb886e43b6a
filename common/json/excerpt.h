// Shortens untrusted text for use in error messages.
#ifndef TIDEMARK_COMMON_JSON_EXCERPT_H_
#define TIDEMARK_COMMON_JSON_EXCERPT_H_

#include <cstddef>
#include <string>
#include <string_view>

namespace tidemark::json {

// Returns `text` (UTF-8) if it has at most `max_bytes`. Otherwise cuts it between two characters
// and appends "...".
std::string Shortened(std::string_view text, size_t max_bytes = 40);

// Returns the first `max_bytes` of `bytes` as one line of printable ASCII. Other bytes become \xNN,
// and a backslash is doubled. Appends "..." if something was cut.
std::string Escaped(std::string_view bytes, size_t max_bytes);

}  // namespace tidemark::json

#endif  // TIDEMARK_COMMON_JSON_EXCERPT_H_
