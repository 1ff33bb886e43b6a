// The limits for a text that wraps values which were accepted before.
#ifndef TIDEMARK_COMMON_JSON_NESTED_LIMITS_H_
#define TIDEMARK_COMMON_JSON_NESTED_LIMITS_H_

#include "common/json/json.h"

namespace tidemark::json {

// A value that was parsed with the default limits may come back inside a message, a few levels
// deeper.
inline constexpr ParseLimits kNestedLimits = {.max_depth = ParseLimits{}.max_depth + 16};

}  // namespace tidemark::json

#endif  // TIDEMARK_COMMON_JSON_NESTED_LIMITS_H_
