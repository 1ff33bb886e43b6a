#include "harness/transcript/more_mismatches.h"

#include <algorithm>
#include <variant>

#include "absl/status/statusor.h"
#include "common/base/concat.h"
#include "common/json/json.h"
#include "common/json/nested_limits.h"
#include "common/text/one_line.h"
#include "harness/transcript/match/diff.h"
#include "harness/transcript/match/difference_text.h"
#include "harness/transcript/match/match.h"

namespace tidemark::transcript {
namespace {

using json::Json;

std::string Replaced(const std::string& before, const std::string& after, bool colour) {
  const absl::StatusOr<Json> one = json::ParseJson(before, json::kNestedLimits),
                             other = json::ParseJson(after, json::kNestedLimits);
  if (one.ok() && other.ok()) {
    const Difference difference = DiffPlain(*one, *other);
    if (!difference.fields.empty()) return DifferenceText(difference, colour);
  }
  return DifferenceText(DiffBytes(before, after), colour);
}

// Returns true if the line expects this message, or one that came in its place in another run.
bool Expects(const std::string& line, const std::string& message) {
  const absl::StatusOr<Json> expected = json::ParseJson(line, json::kNestedLimits),
                             actual = json::ParseJson(message, json::kNestedLimits);
  return expected.ok() && actual.ok() && SameExchange(*expected, *actual);
}

// Returns true if the line expects exactly this message. It may have patterns for what varies.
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
  const std::string place = Coloured(colour, "1", Concat(OneLine(path), ":", change.line, ": "));
  if (!change.before && *change.after == kAnyOrder) {
    return Concat(place, "the messages after this line may come in any order\n  new       ",
                  Coloured(colour, "32", kAnyOrder), "\n");
  }
  if (!change.before) {
    return Concat(place, "an unexpected message came after this line\n  actual    ",
                  Coloured(colour, "32", Shortened(*change.after)), "\n");
  }
  if (!change.after) {
    return Concat(place, "no message came\n  expected  ",
                  Coloured(colour, "31", Shortened(*change.before)), "\n");
  }
  return Concat(
      place,
      group.size() == 1
          ? "a different message came\n"
          : Concat(group.size(), " messages differ only in their msg_id. The first is:\n"),
      Replaced(*change.before, *change.after, colour));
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
