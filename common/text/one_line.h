// Makes text from outside safe to print on a terminal or in a log.
#ifndef TIDEMARK_COMMON_TEXT_ONE_LINE_H_
#define TIDEMARK_COMMON_TEXT_ONE_LINE_H_

#include <cstddef>
#include <string>
#include <string_view>

namespace tidemark {

// Returns `text` with some bytes replaced by \xNN: those of characters that would end the line,
// control a terminal or change the direction of the text (control characters, line and paragraph
// separators, directional marks), and those that are not valid UTF-8. A text longer than
// `max_bytes` is cut between two characters, and "..." is appended.
std::string OneLine(std::string_view text, size_t max_bytes = std::string_view::npos);

// The same for a text whose lines and tabs are to stay, such as the stderr of another program.
std::string ManyLines(std::string_view text);

// The same for JSON, which keeps its value: the characters are written as \uNNNN.
std::string OneLineOfJson(std::string_view json);

}  // namespace tidemark

#endif  // TIDEMARK_COMMON_TEXT_ONE_LINE_H_
