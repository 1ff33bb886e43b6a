// Makes untrusted text safe to print on a terminal or in a log.
#ifndef TIDEMARK_COMMON_TEXT_ONE_LINE_H_
#define TIDEMARK_COMMON_TEXT_ONE_LINE_H_

#include <cstddef>
#include <string>
#include <string_view>

namespace tidemark {

// Returns `text` with control characters, line and paragraph separators, directional marks and
// invalid UTF-8 escaped as \xNN. A text longer than `max_bytes` is cut between two characters, and
// "..." is appended.
std::string OneLine(std::string_view text, size_t max_bytes = std::string_view::npos);

// Like OneLine, but keeps newlines and tabs, as for the stderr of another program.
std::string ManyLines(std::string_view text);

// Like OneLine, but for JSON: uses JSON's own \uXXXX escapes, so that the value is unchanged.
std::string OneLineOfJson(std::string_view json);

}  // namespace tidemark

#endif  // TIDEMARK_COMMON_TEXT_ONE_LINE_H_
