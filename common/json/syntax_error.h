// Turns an exception of nlohmann's parser into a message for a person.
#ifndef TIDEMARK_COMMON_JSON_SYNTAX_ERROR_H_
#define TIDEMARK_COMMON_JSON_SYNTAX_ERROR_H_

#include <cstddef>
#include <string>
#include <string_view>

namespace tidemark::json {

struct SyntaxError {
  std::string what;
  size_t offset = 0;  // the error's byte offset; may be beyond the end of the text
  // Whether the error is inside a value, or where a value (such as an array's next item) was
  // expected.
  bool in_value = false;
};

// `exception` is the text of nlohmann's exception. `chars_read` is how many characters its lexer
// had read, where the end of the text counts as one. `token_size` is the length of its last token.
SyntaxError ExplainSyntaxError(std::string_view exception, size_t chars_read, size_t token_size);

// Appends a key to a path: `.key` or `["odd key"]`; without the dot if `path` is empty.
void AppendPathKey(std::string_view key, std::string* path);

// Returns `text` in quotes, shortened if it is long.
std::string QuotedShort(std::string_view text);

}  // namespace tidemark::json

#endif  // TIDEMARK_COMMON_JSON_SYNTAX_ERROR_H_
