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

// The values of captures, by their names without the "$".
using Captures = std::map<std::string, json::Json, std::less<>>;

// Returns whether `text` is written in one of these forms, including those with a doubled first
// character.
bool IsPattern(std::string_view text);
// Returns whether the value is the string "<any>".
bool IsAny(const json::Json& expected);
// Returns an error, which says what to write instead, if `text` is meant as a pattern but cannot
// match anything: "<50..1>", "</[/>".
absl::Status CheckPattern(std::string_view text);
// Returns whether `expected` is a list that begins with "<any_order>".
bool IsInAnyOrder(const json::Json& expected);
// Returns the name of a capture without its "$" and without what is added; empty if `text` is not a
// capture.
std::string_view CaptureName(std::string_view text);
// Returns the value that a capture stands for. It has none if nothing was captured under this name,
// or no integer to which something can be added.
std::optional<json::Json> ValueOf(std::string_view capture, const Captures& captures);

// Calls `take` with each string in `value`, at any depth. Keys do not count.
void ForEachString(const json::Json& value, const std::function<void(const std::string&)>& take);
// Returns whether any of these strings is a pattern.
bool HasPattern(const json::Json& value);
// Returns those of `captures` that `expected` names. A comparison that may fail works on this copy,
// which is small even if the transcript has thousands of captures.
Captures CapturesIn(const json::Json& expected, const Captures& captures);
// Returns whether `text` is a regular expression that seems to match every text.
bool MatchesEveryText(std::string_view text);

// Returns whether `actual` is what the pattern stands for. A capture without a value takes `actual`
// as its value. If `captures` is null, captures match any value.
bool Fits(std::string_view pattern, const json::Json& actual, Captures* captures);

// Returns how the string `text` is written if it stands for itself.
std::string EscapeLiteral(std::string text);
// The same for each string in `value`.
json::Json EscapeLiteral(json::Json value);
// Returns the text that a string stands for if it stands for itself: the inverse of EscapeLiteral.
std::string_view TextOf(std::string_view literal);

}  // namespace tidemark::transcript

#endif  // TIDEMARK_HARNESS_TRANSCRIPT_SCRIPT_PATTERN_H_
