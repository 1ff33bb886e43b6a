// Generalizes expected lines for the real clock, where runs vary, so that they check only what the
// runs have in common.
#ifndef TIDEMARK_HARNESS_TRANSCRIPT_UPDATE_VARYING_H_
#define TIDEMARK_HARNESS_TRANSCRIPT_UPDATE_VARYING_H_

#include <string>

#include "common/json/json.h"
#include "harness/transcript/script/script.h"

namespace tidemark::transcript {

// These functions take two versions of a transcript that differ only in their expected lines.

// Returns `after` with {"any_order": true} above each new group of several expected lines, where
// `before` expected nothing. Such replies belong to concurrent requests, so their order may vary.
// Lines that have only moved there keep their order.
std::string AllowAnyOrderInNewGroups(const Script& before, const Script& after);

// Merges the expected lines of two runs. Returns `after` with "<any>" for each value that differed,
// and {"any_order": true} above reordered messages. Lines without a counterpart, such as a reply of
// another type, are unchanged.
std::string MergeRuns(const Script& before, const Script& after);

// Returns `after` with "<any>" for timing-dependent numbers in new replies. `msg_id` is masked if
// nodes talk to peers or services, since most nodes count all their messages. After a `roles`
// directive, indexes, terms and `waited_ms` are masked too, since they depend on the election. A
// number is kept if `before` already expects it in that reply.
std::string MaskTimingDependentNumbers(const Script& before, const Script& after);

// Returns a value, with patterns where needed, that matches both arguments. Only `before` may
// contain patterns, except that `after` may use a role capture for a node name.
json::Json CommonPattern(const json::Json& before, const json::Json& after);

}  // namespace tidemark::transcript

#endif  // TIDEMARK_HARNESS_TRANSCRIPT_UPDATE_VARYING_H_
