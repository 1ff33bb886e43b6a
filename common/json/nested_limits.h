// Parse limits for a message that embeds previously accepted values.
#ifndef TIDEMARK_COMMON_JSON_NESTED_LIMITS_H_
#define TIDEMARK_COMMON_JSON_NESTED_LIMITS_H_

#include "common/json/json.h"

namespace tidemark::json {

// Allows extra nesting, because a message may wrap a value that already has the default maximum
// depth.
inline constexpr ParseLimits kNestedLimits = {.max_depth = ParseLimits{}.max_depth + 16};

}  // namespace tidemark::json

#endif  // TIDEMARK_COMMON_JSON_NESTED_LIMITS_H_
