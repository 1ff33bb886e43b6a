// Parses directives, the lines without `src`. They control the nodes and the network.
#ifndef TIDEMARK_HARNESS_TRANSCRIPT_SCRIPT_DIRECTIVE_H_
#define TIDEMARK_HARNESS_TRANSCRIPT_SCRIPT_DIRECTIVE_H_

#include <string_view>

#include "absl/status/statusor.h"
#include "common/json/json.h"
#include "harness/transcript/script/script.h"

namespace tidemark::transcript {

// Returns the key that says which directive this is, as in {"restart": "n1", "wipe": true}; empty
// if it is none.
std::string_view DirectiveNameOf(const json::Json& object);

// Parses a directive into a Step. Returns InvalidArgument, with the reason, if it is malformed.
absl::StatusOr<Step> ParseDirective(const json::Json& object);

}  // namespace tidemark::transcript

#endif  // TIDEMARK_HARNESS_TRANSCRIPT_SCRIPT_DIRECTIVE_H_
