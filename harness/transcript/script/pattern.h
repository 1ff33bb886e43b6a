// What certain strings in expected lines stand for:
//
//   "<any>"         any value
//   "<1..50>"       a number from 1 to 50; one of the two limits may be missing
//   "</n[1-3]/>"    a text that matches the regular expression (of `grep -E`) as a whole
//   "$term"         a capture: any value at first, and from then on the same value
//   "$term+1"       a captured integer, plus or minus a number
//   "<any_order>"   as the first item of a list: the others may be in any order
//
// Every other string stands for itself. If a string that looks like one of these is meant as it is,
// its first character is written twice: "<<any>", "$$term".
#ifndef TIDEMARK_HARNESS_TRANSCRIPT_SCRIPT_PATTERN_H_
#define TIDEMARK_HARNESS_TRANSCRIPT_SCRIPT_PATTERN_H_

#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "common/json/json.h"

namespace tidemark::transcript {

// Maps the names of captures (variables such as $index), without the "$", to their values.
using Captures = std::map<std::string, json::Json, std::less<>>;

// Returns whether `text` is a pattern such as "<any>" or "$term", or an escaped one such as
// "$$term".
bool IsPattern(std::string_view text);
// Returns whether the value is the string "<any>".
bool IsAny(const json::Json& expected);
// Returns an error, which says what to write instead, if `text` is meant as a pattern but cannot
// match anything: "<50..1>", "</[/>".
absl::Status CheckPattern(std::string_view text);
// Returns whether `expected` is a list that begins with "<any_order>".
bool IsAnyOrderList(const json::Json& expected);
// Returns "term" for a capture such as "$term" or "$term+1", and "" for any other text.
std::string_view CaptureName(std::string_view text);
// Evaluates a capture such as "$term" or "$term+1". Returns nullopt if the capture is unset, or
// if the addition overflows or meets a non-integer.
std::optional<json::Json> EvaluateCapture(std::string_view capture, const Captures& captures);

// Calls `visit` with each string in `value`, at any depth. Keys do not count.
void ForEachString(const json::Json& value, const std::function<void(const std::string&)>& visit);
// Returns whether any string in `value`, at any depth, is a pattern.
bool HasPattern(const json::Json& value);
// Returns a copy of only the captures that `expected` uses. Tentative comparisons work on this
// copy, which stays small even with thousands of captures.
Captures CapturesUsedBy(const json::Json& expected, const Captures& captures);
// Returns whether `text` is a regular expression that seems to match every text.
bool MatchesEveryText(std::string_view text);

// Returns whether `actual` matches the pattern. An unset $capture without an offset is bound to
// `actual`. If `captures` is null, captures match any value.
bool MatchesPattern(std::string_view pattern, const json::Json& actual, Captures* captures);

// Doubles the first character of `text` if it would otherwise be read as a pattern.
std::string EscapeLiteral(std::string text);
// Escapes each string in `value` that would otherwise be read as a pattern.
json::Json EscapeLiteral(json::Json value);
// Removes the escaping that EscapeLiteral added.
std::string_view UnescapeLiteral(std::string_view literal);

}  // namespace tidemark::transcript

#endif  // TIDEMARK_HARNESS_TRANSCRIPT_SCRIPT_PATTERN_H_
