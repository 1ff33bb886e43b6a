// Compares actual lines with expected ones.
#ifndef TIDEMARK_HARNESS_TRANSCRIPT_MATCH_MATCH_H_
#define TIDEMARK_HARNESS_TRANSCRIPT_MATCH_MATCH_H_

#include <string>
#include <string_view>

#include "common/json/json.h"
#include "harness/transcript/script/pattern.h"

namespace tidemark::transcript {

// kJson compares as JSON: the order of keys and white space do not matter, the spelling of numbers
// does. kBytes compares bytes.
//
// In both modes an expected string may be a pattern (pattern.h), and an expected object with the
// member "...": "<any>" may have further members. (In kBytes, what is compared with such a line
// must be spelled as nodes spell, with ": " and ", ". kBytesIfPossible compares any other spelling
// with such a line as JSON.)
enum class MatchMode { kJson, kBytes, kBytesIfPossible };

// If both messages are a status_ok with a version such as "1.2.3", returns `line` with the version
// of `other`. So Matches accepts a status of any release.
std::string WithReleaseOf(const json::Json& other, std::string line);

// Returns whether the expected object has the member "...": "<any>", which stands for any further
// members.
bool IsOpen(const json::Json& expected);

// Compares two values as JSON. Captures get their values as in Fits, also if the values differ.
bool SameJson(const json::Json& expected, const json::Json& actual, Captures* captures);

// `json` is `expected`, parsed. A line that came and is no JSON never matches.
bool Matches(std::string_view expected, const json::Json& json, std::string_view actual,
             MatchMode mode, Captures* captures);

// Returns true if `actual` may replace `expected` in a transcript. It must be the answer of the
// same node to the same request of the same client, or, if it is no answer, a message of the same
// type between the same two, or the end of the same node.
bool SameExchange(const json::Json& expected, const json::Json& actual);

// Returns whether the body that came is of the expected type. If the expected body names no type,
// its other fields have to tell.
bool IsOfExpectedType(const json::Json& expected, const json::Json& actual);

// Returns `actual` as a transcript expects it, with the patterns of `expected` wherever they fit.
json::Json WithPatterns(const json::Json& expected, json::Json actual, Captures* captures);

// Returns `expected` with the values of the captures that have one, for a report.
json::Json WithValues(json::Json expected, const Captures& captures);

}  // namespace tidemark::transcript

#endif  // TIDEMARK_HARNESS_TRANSCRIPT_MATCH_MATCH_H_
