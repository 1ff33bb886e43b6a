#include "harness/transcript/more_mismatches.h"

#include <algorithm>
#include <map>
#include <variant>

#include "absl/status/statusor.h"
#include "common/base/concat.h"
#include "common/json/json.h"
#include "common/json/nested_limits.h"
#include "common/text/one_line.h"
#include "harness/transcript/lines.h"
#include "harness/transcript/match/diff.h"
#include "harness/transcript/match/difference_text.h"
#include "harness/transcript/match/match.h"

namespace tidemark::transcript {
namespace {

using json::Json;

// Returns the label "actual" for a literal message, and "new" for a line with patterns.
std::string_view LabelOf(const std::string& new_line) {
  return HasPattern(ParseLines({new_line})[0]) ? "  new       " : "  actual    ";
}

std::string Replaced(const std::string& before, const std::string& after, bool colour) {
  const std::vector<Json> both = ParseLines({before, after});
  Difference difference;
  if (both[0].is_object() && both[1].is_object()) difference = DiffPlain(both[0], both[1]);
  if (difference.fields.empty()) difference = DiffBytes(before, after);
  return DifferenceText(difference, colour, LabelOf(after));
}

std::string HeadlineOf(std::string_view path, const Change& change, size_t count, bool colour) {
  const std::string place = Coloured(colour, "1", Concat(OneLine(path), ":", change.line, ": "));
  if (!change.before) {
    return Concat(place, change.after == kAnyOrder
                             ? "the messages after this line may come in any order\n"
                             : "an unexpected message came after this line\n");
  }
  if (!change.after) return Concat(place, "no message came\n");
  if (count == 1) return Concat(place, "a different message came\n");
  return Concat(place, count, " messages differ only in their msg_id. The first is:\n");
}

// Maps the number of each expected line in `settled.text` to the message received for it.
std::map<size_t, std::string> MessagesByLine(const UpdatedTranscript& settled) {
  std::map<size_t, std::string> messages;
  const Script script = *ParseScript(settled.text);
  for (const ScriptLine& line : script.lines) {
    const size_t next = messages.size();
    if (std::holds_alternative<Expected>(line.step) && next < settled.messages.size())
      messages[line.number] = settled.messages[next];
  }
  return messages;
}

// Formats the difference between `message` and the expected line that it replaces. Returns "" if
// there is none.
std::string WhatCame(const Script& script, const PlaybackResult& played, const Change& change,
                     const std::string& message, bool colour) {
  if (!change.before)
    return Concat("  actual    ", Coloured(colour, "32", Shortened(message)), "\n");
  const auto* const expected = std::get_if<Expected>(&script.lines[change.line - 1].step);
  if (expected == nullptr) return "";
  const Difference difference =
      DiffJson(WithValues(expected->json, played.last_captures), ParseLines({message})[0]);
  return difference.fields.empty() ? "" : DifferenceText(difference, colour);
}

// Returns true if `line` and `message` belong to the same exchange, such as two replies to one
// request.
bool Expects(const std::string& line, const std::string& message) {
  const absl::StatusOr<Json> expected = json::ParseJson(line, json::kNestedLimits),
                             actual = json::ParseJson(message, json::kNestedLimits);
  return expected.ok() && actual.ok() && SameExchange(*expected, *actual);
}

// Returns true if `message` matches the expected `line`, which may contain patterns.
bool ExpectsExactly(const std::string& line, const std::string& message) {
  const absl::StatusOr<Json> expected = json::ParseJson(line, json::kNestedLimits);
  return line == message ||
         (expected.ok() && Matches(line, *expected, message, MatchMode::kJson, nullptr));
}

// Returns true if a report of the mismatch shows this change.
bool IsShownBy(const Mismatch& mismatch, const Change& change) {
  if (!change.before) return ExpectsExactly(*change.after, mismatch.actual);
  const bool same_line = change.line == mismatch.line + 1;
  return same_line && (!change.after || Expects(*change.after, mismatch.actual));
}

}  // namespace

std::string DescribeChange(std::string_view path, const std::vector<Change>& changes,
                           const std::vector<size_t>& group, bool colour) {
  const Change& change = changes[group.front()];
  const std::string headline = HeadlineOf(path, change, group.size(), colour);
  if (change.before && change.after)
    return headline + Replaced(*change.before, *change.after, colour);
  if (change.before) {
    return Concat(headline, "  expected  ", Coloured(colour, "31", Shortened(*change.before)),
                  "\n");
  }
  const std::string line = change.after.value_or("");
  return Concat(headline, line == kAnyOrder ? "  new       " : LabelOf(line),
                Coloured(colour, "32", Shortened(line)), "\n");
}

std::string DescribeChanges(std::string_view path, const Script& script,
                            const UpdatedTranscript& settled, const std::vector<Change>& changes,
                            bool colour) {
  constexpr size_t kMaxShown = 20;  // caps the report if a node floods its clients
  const std::vector<std::vector<size_t>> groups = GroupChanges(changes);
  const std::map<size_t, std::string> messages = MessagesByLine(settled);
  const size_t shown = std::min(groups.size(), kMaxShown);
  std::string text;
  for (size_t i = 0; i < shown; ++i) {
    const Change& change = changes[groups[i].front()];
    const auto message = messages.find(change.new_line);
    const bool is_known =
        change.after && message != messages.end() && ExpectsExactly(*change.after, message->second);
    const std::string came =
        is_known ? WhatCame(script, settled.played, change, message->second, colour) : "";
    ConcatTo(&text, "\n",
             came.empty() ? DescribeChange(path, changes, groups[i], colour)
                          : HeadlineOf(path, change, groups[i].size(), colour) + came);
  }
  if (shown < groups.size()) ConcatTo(&text, "\n… and ", groups.size() - shown, " more\n");
  return text;
}

std::vector<Change> OtherThan(const Mismatch& mismatch, std::vector<Change> changes) {
  const auto shown = [&](const Change& change) { return IsShownBy(mismatch, change); };
  changes.erase(std::remove_if(changes.begin(), changes.end(), shown), changes.end());
  return changes;
}

std::string NotCompared(const Script& script, size_t stopped_at) {
  std::string numbers;
  int count = 0;
  for (size_t i = stopped_at + 1; i < script.lines.size(); ++i) {
    if (!std::holds_alternative<Expected>(script.lines[i].step)) continue;
    ConcatTo(&numbers, ++count == 1 ? "" : ", ", script.lines[i].number);
  }
  if (count == 0) return "";
  return Concat("The replay ended at line ", script.lines[stopped_at].number, ", so the expected ",
                count == 1 ? "line " : "lines ", numbers, count == 1 ? " was" : " were",
                " not compared.\n");
}

}  // namespace tidemark::transcript
