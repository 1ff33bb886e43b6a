// The slower parser, which can say what is wrong with a text.
#ifndef TIDEMARK_COMMON_JSON_PARSE_H_
#define TIDEMARK_COMMON_JSON_PARSE_H_

#include <string_view>

#include "absl/status/statusor.h"
#include "common/json/json.h"

namespace tidemark::json {

// If a text begins with this, it is read to its end, although the error is known.
inline constexpr std::string_view kByteOrderMark = "\xEF\xBB\xBF";

// Does the same as ParseJson, which calls this for each text that the fast parser (scan.h) does not
// accept. For valid texts both have the same result, but this one takes ten times as long.
absl::StatusOr<Json> ParseWithErrorMessage(std::string_view text, const ParseLimits& limits,
                                           ParseError* error);

}  // namespace tidemark::json

#endif  // TIDEMARK_COMMON_JSON_PARSE_H_
