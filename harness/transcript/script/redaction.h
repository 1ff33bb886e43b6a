// Redactions: patterns that replace certain fields in all expected lines of a transcript.
#ifndef TIDEMARK_HARNESS_TRANSCRIPT_SCRIPT_REDACTION_H_
#define TIDEMARK_HARNESS_TRANSCRIPT_SCRIPT_REDACTION_H_

#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "common/json/json.h"

namespace tidemark::transcript {

struct Redaction {
  // The keys from the top of the message to the field; "*" stands for any key, and for any item of
  // a list.
  std::vector<std::string> path;
  std::string pattern;  // "<any>", for example
};

// Parses a path such as "body.nodes.*.age_ms". Errors: InvalidArgument if a part of the path is
// empty, or if `pattern` is none.
absl::StatusOr<Redaction> ParseRedaction(std::string_view path, std::string_view pattern);

// Returns the message with the patterns in the fields that it has.
json::Json Redacted(json::Json message, const std::vector<Redaction>& redactions);

}  // namespace tidemark::transcript

#endif  // TIDEMARK_HARNESS_TRANSCRIPT_SCRIPT_REDACTION_H_
