// How deep the messages of nodes may nest.
#ifndef TIDEMARK_COMMON_JSON_NESTED_LIMITS_H_
#define TIDEMARK_COMMON_JSON_NESTED_LIMITS_H_

#include "common/json/json.h"

namespace tidemark::wire {

// Nodes' messages, to clients and to each other, contain clients' values a few levels deeper than
// clients' requests do.
inline constexpr ParseLimits kFromNode = {.max_depth = ParseLimits{}.max_depth + 16};

}  // namespace tidemark::wire

#endif  // TIDEMARK_COMMON_JSON_NESTED_LIMITS_H_
