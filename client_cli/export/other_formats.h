// Says what a user has given to `import` in place of an export.
#ifndef TIDEMARK_CLIENT_CLI_EXPORT_OTHER_FORMATS_H_
#define TIDEMARK_CLIENT_CLI_EXPORT_OTHER_FORMATS_H_

#include <string>
#include <string_view>

#include "common/json/json.h"

namespace tidemark::cli {

// For a text that the parser has refused with `error`.
std::string WhyNotJson(std::string_view text, const json::ParseError& error);

// For an object with unknown fields. Returns an empty string unless it is another tool's format.
std::string OtherToolOf(const json::Json& object);
// For the same. Returns an empty text if the object is one row, and so does not map keys to values.
std::string_view AdviceForMap(const json::Json& object);

}  // namespace tidemark::cli

#endif  // TIDEMARK_CLIENT_CLI_EXPORT_OTHER_FORMATS_H_
