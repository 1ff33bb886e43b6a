#include "harness/transcript/match/match.h"

#include <algorithm>
#include <cstddef>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "common/json/nested_limits.h"
#include "common/text/text_file.h"
#include "harness/transcript/match/bipartite_matching.h"
#include "harness/transcript/match/member_index.h"
#include "harness/transcript/script/regex.h"
#include "harness/transcript/script/spacing.h"

namespace tidemark::transcript {

using json::Json;

namespace {

constexpr std::string_view kWildcardKey = "...";

// Returns whether `actual` has, in any order, the items that follow "<any_order>" in `expected`.
bool MatchesItemsInAnyOrder(const Json& expected, const Json& actual, Captures* captures) {
  const std::span items = std::span(expected.items()).subspan(1);
  if (items.size() != actual.items().size()) return false;
  std::vector<Json> substituted_items(items.begin(), items.end());
  if (captures != nullptr) {
    for (Json& item : substituted_items) item = SubstituteCaptures(std::move(item), *captures);
  }
  const std::optional<std::vector<size_t>> partners = FindCompleteMatching(
      FindCandidates(substituted_items, actual.items()), [&](size_t item, size_t actual_index) {
        Captures trial_captures =
            captures == nullptr ? Captures() : CapturesUsedBy(items[item], *captures);
        return MatchesJson(items[item], actual.items()[actual_index],
                           captures == nullptr ? nullptr : &trial_captures);
      });
  if (!partners) return false;
  for (size_t i = 0; i < items.size(); ++i) {
    if (!MatchesJson(items[i], actual.items()[(*partners)[i]], captures)) return false;
  }
  return true;
}

// Returns the list `actual`, escaped, with `marker` ("<any_order>") prepended.
Json MakeAnyOrderList(const Json& marker, Json actual) {
  actual = EscapeLiteral(std::move(actual));
  actual.mutable_items().insert(actual.mutable_items().begin(), marker);
  return actual;
}

bool MatchesMembers(const Json& expected, const Json& actual, Captures* captures) {
  const bool has_wildcard = AllowsExtraMembers(expected);
  const size_t required_count = expected.members().size() - (has_wildcard ? 1 : 0);
  if (has_wildcard ? actual.members().size() < required_count
                   : actual.members().size() != required_count) {
    return false;
  }
  const MemberIndex members(actual);
  for (const auto& [key, value] : expected.members()) {
    if (has_wildcard && key == kWildcardKey) continue;
    const Json* actual_value = members.Find(key);
    if (actual_value == nullptr || !MatchesJson(value, *actual_value, captures)) return false;
  }
  return true;
}

// Returns true if the two values of `member` match, or neither object has it. With the "..."
// wildcard, `expected` may omit the member.
bool MatchesMember(const Json* expected, const Json* actual, std::string_view member) {
  const Json* expected_value = expected == nullptr ? nullptr : expected->Find(member);
  const Json* actual_value = actual == nullptr ? nullptr : actual->Find(member);
  if (expected_value == nullptr && expected != nullptr && AllowsExtraMembers(*expected)) {
    return true;
  }
  if (expected_value == nullptr || actual_value == nullptr) return expected_value == actual_value;
  return MatchesJson(*expected_value, *actual_value, nullptr);
}

bool MatchesBytes(std::string_view expected, const Json& expected_json, std::string_view actual,
                  MatchMode mode, Captures* captures) {
  const bool may_have_patterns = expected.contains("\"<") || expected.contains("\"$");
  if (!may_have_patterns || !HasPattern(expected_json)) return expected == actual;
  absl::StatusOr<Json> parsed = json::ParseJson(actual, json::kNestedLimits);
  if (!parsed.ok() || !MatchesJson(expected_json, *parsed, captures)) return false;
  if (!HasMessageSpacing(actual)) return mode == MatchMode::kBytesIfPossible;
  // Escapes such as \u00e9 do not count, because an update writes a line with patterns without
  // them.
  return HasMessageSpacing(expected) &&
         KeepMatchingPatterns(expected_json, *std::move(parsed), captures).ToMessageText() ==
             expected_json.ToMessageText();
}

// Implements KeepMatchingPatterns for an `expected` object with the "..." wildcard. Keeps the
// wildcard, and only those members of `actual` that `expected` names.
Json KeepPatternsAndWildcard(const Json& expected, Json actual, Captures* captures) {
  const MemberIndex expected_members(expected);
  std::vector<Json::Member> members;
  for (auto& [key, value] : actual.mutable_members()) {
    const Json* expected_value = key == kWildcardKey ? nullptr : expected_members.Find(key);
    if (expected_value == nullptr) continue;
    members.emplace_back(key, KeepMatchingPatterns(*expected_value, std::move(value), captures));
  }
  const auto wildcard = std::ranges::find_if(
      expected.members(), [](const auto& member) { return member.first == kWildcardKey; });
  const ptrdiff_t index =
      std::min(wildcard - expected.members().begin(), static_cast<ptrdiff_t>(members.size()));
  members.insert(members.begin() + index, *wildcard);
  return Json::Object(std::move(members));
}

// Returns the release number of a status_ok, in quotation marks; otherwise an empty text.
std::string StatusVersionOf(const Json& message) {
  const Json* const body = message.Find("body");
  const Json* const version = body == nullptr ? nullptr : body->Find("version");
  static const Regex* const kVersionRegex = new Regex(R"("[0-9]+\.[0-9]+\.[0-9]+")");
  if (version == nullptr || body->Find("type") == nullptr) return "";
  const bool is_status = *body->Find("type") == Json::String("status_ok");
  return is_status && kVersionRegex->Matches(version->ToMessageText()) ? version->ToMessageText()
                                                                       : "";
}

}  // namespace

std::string WithVersionOf(const Json& version_source, std::string line) {
  const std::string version_text = StatusVersionOf(version_source);
  if (version_text.empty()) return line;
  const std::string line_version =
      StatusVersionOf(json::ParseJson(line, json::kNestedLimits).value_or(Json()));
  const size_t offset = line.find(line_version, line.find("\"version\""));
  return line_version.empty() || offset == line.npos
             ? line
             : line.replace(offset, line_version.size(), version_text);
}

bool AllowsExtraMembers(const Json& expected) {
  const Json* wildcard = expected.Find(kWildcardKey);
  return wildcard != nullptr && IsAny(*wildcard);
}

bool MatchesJson(const Json& expected, const Json& actual, Captures* captures) {
  if (expected.is_string() && IsPattern(expected.string_value())) {
    return MatchesPattern(expected.string_value(), actual, captures);
  }
  if (expected.type() != actual.type()) return false;
  if (expected.is_object()) return MatchesMembers(expected, actual, captures);
  if (!expected.is_array()) return expected == actual;
  if (IsAnyOrderList(expected)) return MatchesItemsInAnyOrder(expected, actual, captures);
  return std::equal(expected.items().begin(), expected.items().end(), actual.items().begin(),
                    actual.items().end(),
                    [captures](const Json& expected_item, const Json& actual_item) {
                      return MatchesJson(expected_item, actual_item, captures);
                    });
}

bool MatchesLine(std::string_view expected, const Json& expected_json, std::string_view actual,
                 MatchMode mode, Captures* captures) {
  actual = WithoutLastBlanks(actual);  // transcript lines have no trailing blanks
  const std::string actual_text = WithVersionOf(expected_json, std::string(actual));
  if (mode != MatchMode::kJson) {
    return MatchesBytes(expected, expected_json, actual_text, mode, captures);
  }
  absl::StatusOr<Json> parsed = json::ParseJson(actual_text, json::kNestedLimits);
  return parsed.ok() && MatchesJson(expected_json, *parsed, captures);
}

bool HasSameEnvelope(const Json& expected, const Json& actual) {
  if (!MatchesMember(&expected, &actual, "src") || !MatchesMember(&expected, &actual, "dest")) {
    return false;
  }
  const Json* expected_body = expected.Find("body");
  const Json* actual_body = actual.Find("body");
  if (expected_body == nullptr && actual_body == nullptr) {
    return MatchesMember(expected.Find("exit"), actual.Find("exit"), "node");
  }
  if (expected_body == nullptr || actual_body == nullptr) return false;
  if (IsAny(*expected_body)) return true;
  if (!MatchesMember(expected_body, actual_body, "in_reply_to")) return false;
  return expected_body->Find("in_reply_to") != nullptr ||
         MatchesMember(expected_body, actual_body, "type");
}

bool IsOfExpectedType(const Json& expected, const Json& actual) {
  if (const Json* const type = expected.Find("type")) {
    return actual.Find("type") != nullptr && MatchesJson(*type, *actual.Find("type"), nullptr);
  }
  return !AllowsExtraMembers(expected) ||
         std::ranges::all_of(expected.members(), [&](const Json::Member& member) {
           return member.first == "..." || actual.Find(member.first) != nullptr;
         });
}

Json KeepMatchingPatterns(const Json& expected, Json actual, Captures* captures) {
  if (expected.is_string() && IsPattern(expected.string_value()) &&
      MatchesPattern(expected.string_value(), actual, captures)) {
    return expected;
  }
  if (expected.is_object() && actual.is_object()) {
    if (AllowsExtraMembers(expected)) {
      return KeepPatternsAndWildcard(expected, std::move(actual), captures);
    }
    const MemberIndex expected_members(expected);
    for (auto& [key, value] : actual.mutable_members()) {
      const Json* expected_value = expected_members.Find(key);
      value = expected_value == nullptr
                  ? EscapeLiteral(std::move(value))
                  : KeepMatchingPatterns(*expected_value, std::move(value), captures);
    }
    return actual;
  }
  if (!expected.is_array() || !actual.is_array()) return EscapeLiteral(std::move(actual));
  if (IsAnyOrderList(expected)) {
    return MatchesItemsInAnyOrder(expected, actual, captures)
               ? expected
               : MakeAnyOrderList(expected.items()[0], std::move(actual));
  }
  for (size_t i = 0; i < actual.items().size(); ++i) {
    Json& item = actual.mutable_items()[i];
    item = i < expected.items().size()
               ? KeepMatchingPatterns(expected.items()[i], std::move(item), captures)
               : EscapeLiteral(std::move(item));
  }
  return actual;
}

Json SubstituteCaptures(Json expected, const Captures& captures) {
  if (expected.is_string()) {
    if (CaptureName(expected.string_value()).empty()) return expected;
    const std::optional<Json> value = EvaluateCapture(expected.string_value(), captures);
    return value ? EscapeLiteral(*value) : expected;
  }
  if (expected.is_array()) {
    for (Json& item : expected.mutable_items()) {
      item = SubstituteCaptures(std::move(item), captures);
    }
  } else if (expected.is_object()) {
    for (auto& [key, value] : expected.mutable_members()) {
      value = SubstituteCaptures(std::move(value), captures);
    }
  }
  return expected;
}

}  // namespace tidemark::transcript
