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
  return HasPattern(ParseLinesAsJson({new_line})[0]) ? "  new       " : "  actual    ";
}

std::string FormatReplacement(const std::string& before, const std::string& after,
                              bool uses_colour) {
  const std::vector<Json> jsons = ParseLinesAsJson({before, after});
  Difference difference;
  if (jsons[0].is_object() && jsons[1].is_object()) {
    difference = DiffJsonLiterally(jsons[0], jsons[1]);
  }
  if (difference.field_descriptions.empty()) difference = DiffBytes(before, after);
  return FormatDifference(difference, uses_colour, LabelOf(after));
}

std::string HeadlineOf(std::string_view path, const LineChange& change, size_t group_size,
                       bool uses_colour) {
  const std::string location =
      Colourize(uses_colour, "1", Concat(OneLine(path), ":", change.old_line, ": "));
  if (!change.old_text) {
    return Concat(location, change.new_text == kAnyOrderLine
                                ? "the messages after this line may come in any order\n"
                                : "an unexpected message came after this line\n");
  }
  if (!change.new_text) return Concat(location, "no message came\n");
  if (group_size == 1) return Concat(location, "a different message came\n");
  return Concat(location, group_size, " messages differ only in their msg_id. The first is:\n");
}

// Maps the number of each expected line in `updated.text` to the message received for it.
std::map<size_t, std::string> MessagesByLine(const UpdatedTranscript& updated) {
  std::map<size_t, std::string> messages;
  const Script script = *ParseScript(updated.text);
  for (const ScriptLine& line : script.lines) {
    const size_t message_index = messages.size();
    if (std::holds_alternative<ExpectedLine>(line.step) &&
        message_index < updated.received_messages.size()) {
      messages[line.number] = updated.received_messages[message_index];
    }
  }
  return messages;
}

// Formats the difference between `message` and the expected line that it replaces. Returns "" if
// there is none.
std::string FormatActualMessage(const Script& script, const PlaybackResult& playback_result,
                                const LineChange& change, const std::string& message,
                                bool uses_colour) {
  if (!change.old_text) {
    return Concat("  actual    ", Colourize(uses_colour, "32", Shortened(message)), "\n");
  }
  const auto* const expected = std::get_if<ExpectedLine>(&script.lines[change.old_line - 1].step);
  if (expected == nullptr) return "";
  const Difference difference =
      DiffJson(SubstituteCaptures(expected->json, playback_result.final_captures),
               ParseLinesAsJson({message})[0]);
  return difference.field_descriptions.empty() ? "" : FormatDifference(difference, uses_colour);
}

// Returns true if `line` and `message` have the same envelope, as two replies to one request do.
bool HasEnvelopeOfLine(const std::string& line, const std::string& message) {
  const absl::StatusOr<Json> expected = json::ParseJson(line, json::kNestedLimits),
                             actual = json::ParseJson(message, json::kNestedLimits);
  return expected.ok() && actual.ok() && HasSameEnvelope(*expected, *actual);
}

// Returns true if `message` matches the expected `line`, which may contain patterns.
bool MatchesExpectedLine(const std::string& line, const std::string& message) {
  const absl::StatusOr<Json> expected = json::ParseJson(line, json::kNestedLimits);
  return line == message ||
         (expected.ok() && MatchesLine(line, *expected, message, MatchMode::kJson, nullptr));
}

// Returns true if a report of the mismatch shows this change.
bool IsReportedBy(const Mismatch& mismatch, const LineChange& change) {
  if (!change.old_text) return MatchesExpectedLine(*change.new_text, mismatch.actual);
  const bool is_same_line = change.old_line == mismatch.line_index + 1;
  return is_same_line && (!change.new_text || HasEnvelopeOfLine(*change.new_text, mismatch.actual));
}

}  // namespace

std::string DescribeChange(std::string_view path, const std::vector<LineChange>& changes,
                           const std::vector<size_t>& group, bool uses_colour) {
  const LineChange& change = changes[group.front()];
  const std::string headline = HeadlineOf(path, change, group.size(), uses_colour);
  if (change.old_text && change.new_text) {
    return headline + FormatReplacement(*change.old_text, *change.new_text, uses_colour);
  }
  if (change.old_text) {
    return Concat(headline, "  expected  ",
                  Colourize(uses_colour, "31", Shortened(*change.old_text)), "\n");
  }
  const std::string line = change.new_text.value_or("");
  return Concat(headline, line == kAnyOrderLine ? "  new       " : LabelOf(line),
                Colourize(uses_colour, "32", Shortened(line)), "\n");
}

std::string DescribeChanges(std::string_view path, const Script& script,
                            const UpdatedTranscript& updated,
                            const std::vector<LineChange>& changes, bool uses_colour) {
  constexpr size_t kMaxShownGroups = 20;  // caps the report if a node floods its clients
  const std::vector<std::vector<size_t>> groups = GroupChanges(changes);
  const std::map<size_t, std::string> messages = MessagesByLine(updated);
  const size_t shown_count = std::min(groups.size(), kMaxShownGroups);
  std::string text;
  for (size_t i = 0; i < shown_count; ++i) {
    const LineChange& change = changes[groups[i].front()];
    const auto message = messages.find(change.new_line);
    const bool has_message = change.new_text && message != messages.end() &&
                             MatchesExpectedLine(*change.new_text, message->second);
    const std::string actual_text = has_message
                                        ? FormatActualMessage(script, updated.playback_result,
                                                              change, message->second, uses_colour)
                                        : "";
    ConcatTo(&text, "\n",
             actual_text.empty()
                 ? DescribeChange(path, changes, groups[i], uses_colour)
                 : HeadlineOf(path, change, groups[i].size(), uses_colour) + actual_text);
  }
  if (shown_count < groups.size()) {
    ConcatTo(&text, "\n… and ", groups.size() - shown_count, " more\n");
  }
  return text;
}

std::vector<LineChange> WithoutReportedChanges(const Mismatch& mismatch,
                                               std::vector<LineChange> changes) {
  const auto is_reported = [&](const LineChange& change) { return IsReportedBy(mismatch, change); };
  std::erase_if(changes, is_reported);
  return changes;
}

std::string DescribeUncomparedLines(const Script& script, size_t stop_line) {
  std::string line_numbers;
  int count = 0;
  for (size_t i = stop_line + 1; i < script.lines.size(); ++i) {
    if (!std::holds_alternative<ExpectedLine>(script.lines[i].step)) continue;
    ConcatTo(&line_numbers, ++count == 1 ? "" : ", ", script.lines[i].number);
  }
  if (count == 0) return "";
  return Concat("The replay ended at line ", script.lines[stop_line].number, ", so the expected ",
                count == 1 ? "line " : "lines ", line_numbers, count == 1 ? " was" : " were",
                " not compared.\n");
}

}  // namespace tidemark::transcript
