// Encodes, decodes, counts and cuts UTF-8. Only TakeCodePoint checks that the text is valid.
#ifndef TIDEMARK_COMMON_BASE_UTF8_H_
#define TIDEMARK_COMMON_BASE_UTF8_H_

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace tidemark {

bool IsContinuationByte(char byte);
size_t CountCodePoints(std::string_view text);

// These return the nearest position at which `text` can be cut without splitting a character.
size_t BoundaryAtOrBefore(std::string_view text, size_t position);
size_t BoundaryAtOrAfter(std::string_view text, size_t position);

// Returns `text` if it has at most `max_bytes`. Otherwise cuts it between two characters, and
// appends `ellipsis`.
std::string Truncated(std::string_view text, size_t max_bytes, std::string_view ellipsis);

// Removes the first character from `*text`, which must not be empty. If that is not valid UTF-8,
// removes one byte and returns nullopt.
std::optional<uint32_t> TakeCodePoint(std::string_view* text);

// Writes at most four bytes, and returns a pointer past them.
char* WriteUtf8(uint32_t code_point, char* out);

}  // namespace tidemark

#endif  // TIDEMARK_COMMON_BASE_UTF8_H_
