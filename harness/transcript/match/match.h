// Compares actual lines with expected ones.
#ifndef TIDEMARK_HARNESS_TRANSCRIPT_MATCH_MATCH_H_
#define TIDEMARK_HARNESS_TRANSCRIPT_MATCH_MATCH_H_

#include <string>
#include <string_view>

#include "common/json/json.h"
#include "harness/transcript/script/pattern.h"

namespace tidemark::transcript {

// kJson compares as JSON: key order and white space do not matter, but the spelling of numbers
// does. kBytes compares bytes.
//
// In all modes, an expected string may be a pattern (pattern.h). The member "...": "<any>" allows
// extra members. Under kBytes, a line with patterns matches only messages that use the separators
// ": " and ", ". kBytesIfPossible is like kBytes, but compares such a line as JSON if the message
// has other spacing.
enum class MatchMode { kJson, kBytes, kBytesIfPossible };

// If `line` and `version_source` are both status_ok messages with a version such as "1.2.3",
// returns `line` with the version of `version_source`. Otherwise returns `line`. This lets
// MatchesLine accept any release.
std::string WithVersionOf(const json::Json& version_source, std::string line);

// Returns whether the expected object has the member "...": "<any>", which stands for any further
// members.
bool AllowsExtraMembers(const json::Json& expected);

// Returns whether `actual` matches `expected` as JSON. May add to `captures` even if the match
// fails.
bool MatchesJson(const json::Json& expected, const json::Json& actual, Captures* captures);

// Returns whether `actual` matches the line `expected`, whose parsed form is `expected_json`.
// Invalid JSON never matches.
bool MatchesLine(std::string_view expected, const json::Json& expected_json,
                 std::string_view actual, MatchMode mode, Captures* captures);

// Returns true if `actual` may replace `expected` in a transcript. Two messages need the same
// sender, receiver and in_reply_to, and the same type if they are not replies. Two exits need the
// same node.
bool HasSameEnvelope(const json::Json& expected, const json::Json& actual);

// Returns whether the message body `actual` has the `type` that `expected` names, if any. If
// `expected` names no type but has the "..." wildcard, returns whether `actual` has all other
// members of `expected`.
bool IsOfExpectedType(const json::Json& expected, const json::Json& actual);

// Converts `actual` into an expected line, keeping each pattern of `expected` that still matches.
json::Json KeepMatchingPatterns(const json::Json& expected, json::Json actual, Captures* captures);

// Returns `expected` with each known $capture replaced by its value.
json::Json SubstituteCaptures(json::Json expected, const Captures& captures);

}  // namespace tidemark::transcript

#endif  // TIDEMARK_HARNESS_TRANSCRIPT_MATCH_MATCH_H_
