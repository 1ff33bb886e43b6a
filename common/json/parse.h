// The slower parser, which can say what is wrong with a text.
#ifndef TIDEMARK_COMMON_JSON_PARSE_H_
#define TIDEMARK_COMMON_JSON_PARSE_H_

#include <string_view>

#include "absl/status/statusor.h"
#include "common/json/json.h"

namespace tidemark::json {

// A text that starts with a byte-order mark is invalid, but is still parsed to fill in
// ParseError::partial.
inline constexpr std::string_view kByteOrderMark = "\xEF\xBB\xBF";

// The slow path of ParseJson, used for texts that the fast parser (scan.h) rejects. For valid texts
// the result is the same, but takes ten times as long.
absl::StatusOr<Json> ParseWithErrorMessage(std::string_view text, const ParseLimits& limits,
                                           ParseError* error);

}  // namespace tidemark::json

#endif  // TIDEMARK_COMMON_JSON_PARSE_H_
