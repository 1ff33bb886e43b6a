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

constexpr std::string_view kFurther = "...";

// Returns whether `actual` has, in any order, the items that follow "<any_order>" in `expected`.
bool SameItemsInAnyOrder(const Json& expected, const Json& actual, Captures* captures) {
  const std::span items = std::span(expected.items()).subspan(1);
  if (items.size() != actual.items().size()) return false;
  std::vector<Json> known(items.begin(), items.end());
  if (captures != nullptr) {
    for (Json& item : known) item = WithValues(std::move(item), *captures);
  }
  const std::optional<std::vector<size_t>> partners =
      AssignAll(FindCandidates(known, actual.items()), [&](size_t item, size_t other) {
        Captures tried = captures == nullptr ? Captures() : CapturesIn(items[item], *captures);
        return SameJson(items[item], actual.items()[other], captures == nullptr ? nullptr : &tried);
      });
  if (!partners) return false;
  for (size_t i = 0; i < items.size(); ++i) {
    if (!SameJson(items[i], actual.items()[(*partners)[i]], captures)) return false;
  }
  return true;
}

// Returns the list `actual`, escaped, with the "<any_order>" marker `mark` prepended.
Json InAnyOrder(const Json& mark, Json actual) {
  actual = EscapeLiteral(std::move(actual));
  actual.mutable_items().insert(actual.mutable_items().begin(), mark);
  return actual;
}

bool SameMembers(const Json& expected, const Json& actual, Captures* captures) {
  const bool open = IsOpen(expected);
  const size_t named = expected.members().size() - (open ? 1 : 0);
  if (open ? actual.members().size() < named : actual.members().size() != named) return false;
  const MemberIndex members(actual);
  for (const auto& [key, value] : expected.members()) {
    if (open && key == kFurther) continue;
    const Json* other = members.Find(key);
    if (other == nullptr || !SameJson(value, *other, captures)) return false;
  }
  return true;
}

// Returns true if the two values of `member` match, or neither object has it. With the "..."
// wildcard, `expected` may omit the member.
bool SameMember(const Json* expected, const Json* actual, std::string_view member) {
  const Json* one = expected == nullptr ? nullptr : expected->Find(member);
  const Json* other = actual == nullptr ? nullptr : actual->Find(member);
  if (one == nullptr && expected != nullptr && IsOpen(*expected)) return true;
  if (one == nullptr || other == nullptr) return one == other;
  return SameJson(*one, *other, nullptr);
}

bool MatchesBytes(std::string_view expected, const Json& json, std::string_view actual,
                  MatchMode mode, Captures* captures) {
  const bool may_have_patterns = expected.find("\"<") != std::string_view::npos ||
                                 expected.find("\"$") != std::string_view::npos;
  if (!may_have_patterns || !HasPattern(json)) return expected == actual;
  absl::StatusOr<Json> parsed = json::ParseJson(actual, json::kNestedLimits);
  if (!parsed.ok() || !SameJson(json, *parsed, captures)) return false;
  if (!IsSpaced(actual)) return mode == MatchMode::kBytesIfPossible;
  // Escapes such as \u00e9 do not count, because an update writes a line with patterns without
  // them.
  return IsSpaced(expected) &&
         WithPatterns(json, *std::move(parsed), captures).Spaced() == json.Spaced();
}

// Implements WithPatterns for an `expected` object with the "..." wildcard. Keeps the wildcard, and
// only those members of `actual` that `expected` names.
Json OpenWithPatterns(const Json& expected, Json actual, Captures* captures) {
  const MemberIndex named(expected);
  std::vector<Json::Member> members;
  for (auto& [key, value] : actual.mutable_members()) {
    const Json* other = key == kFurther ? nullptr : named.Find(key);
    if (other == nullptr) continue;
    members.emplace_back(key, WithPatterns(*other, std::move(value), captures));
  }
  const auto further = std::find_if(expected.members().begin(), expected.members().end(),
                                    [](const auto& member) { return member.first == kFurther; });
  const ptrdiff_t place =
      std::min(further - expected.members().begin(), static_cast<ptrdiff_t>(members.size()));
  members.insert(members.begin() + place, *further);
  return Json::Object(std::move(members));
}

// Returns the release number of a status_ok, in quotation marks; otherwise an empty text.
std::string ReleaseIn(const Json& message) {
  const Json* const body = message.Find("body");
  const Json* const version = body == nullptr ? nullptr : body->Find("version");
  static const Regex* const kRelease = new Regex(R"("[0-9]+\.[0-9]+\.[0-9]+")");
  if (version == nullptr || body->Find("type") == nullptr) return "";
  const bool is_status = *body->Find("type") == Json::String("status_ok");
  return is_status && kRelease->Matches(version->Spaced()) ? version->Spaced() : "";
}

}  // namespace

std::string WithReleaseOf(const Json& other, std::string line) {
  const std::string release = ReleaseIn(other);
  if (release.empty()) return line;
  const std::string own = ReleaseIn(json::ParseJson(line, json::kNestedLimits).value_or(Json()));
  const size_t at = line.find(own, line.find("\"version\""));
  return own.empty() || at == line.npos ? line : line.replace(at, own.size(), release);
}

bool IsOpen(const Json& expected) {
  const Json* further = expected.Find(kFurther);
  return further != nullptr && IsAny(*further);
}

bool SameJson(const Json& expected, const Json& actual, Captures* captures) {
  if (expected.is_string() && IsPattern(expected.string_value())) {
    return Fits(expected.string_value(), actual, captures);
  }
  if (expected.type() != actual.type()) return false;
  if (expected.is_object()) return SameMembers(expected, actual, captures);
  if (!expected.is_array()) return expected == actual;
  if (IsInAnyOrder(expected)) return SameItemsInAnyOrder(expected, actual, captures);
  return std::equal(expected.items().begin(), expected.items().end(), actual.items().begin(),
                    actual.items().end(), [captures](const Json& one, const Json& other) {
                      return SameJson(one, other, captures);
                    });
}

bool Matches(std::string_view expected, const Json& json, std::string_view actual, MatchMode mode,
             Captures* captures) {
  actual = WithoutLastBlanks(actual);  // transcript lines have no trailing blanks
  const std::string came = WithReleaseOf(json, std::string(actual));
  if (mode != MatchMode::kJson) return MatchesBytes(expected, json, came, mode, captures);
  absl::StatusOr<Json> parsed = json::ParseJson(came, json::kNestedLimits);
  return parsed.ok() && SameJson(json, *parsed, captures);
}

bool SameExchange(const Json& expected, const Json& actual) {
  if (!SameMember(&expected, &actual, "src") || !SameMember(&expected, &actual, "dest"))
    return false;
  const Json* body = expected.Find("body");
  const Json* other = actual.Find("body");
  if (body == nullptr && other == nullptr) {
    return SameMember(expected.Find("exit"), actual.Find("exit"), "node");
  }
  if (body == nullptr || other == nullptr) return false;
  if (IsAny(*body)) return true;
  if (!SameMember(body, other, "in_reply_to")) return false;
  return body->Find("in_reply_to") != nullptr || SameMember(body, other, "type");
}

bool IsOfExpectedType(const Json& expected, const Json& actual) {
  if (const Json* const type = expected.Find("type"))
    return actual.Find("type") != nullptr && SameJson(*type, *actual.Find("type"), nullptr);
  return !IsOpen(expected) ||
         std::ranges::all_of(expected.members(), [&](const Json::Member& member) {
           return member.first == "..." || actual.Find(member.first) != nullptr;
         });
}

Json WithPatterns(const Json& expected, Json actual, Captures* captures) {
  if (expected.is_string() && IsPattern(expected.string_value()) &&
      Fits(expected.string_value(), actual, captures)) {
    return expected;
  }
  if (expected.is_object() && actual.is_object()) {
    if (IsOpen(expected)) return OpenWithPatterns(expected, std::move(actual), captures);
    const MemberIndex named(expected);
    for (auto& [key, value] : actual.mutable_members()) {
      const Json* other = named.Find(key);
      value = other == nullptr ? EscapeLiteral(std::move(value))
                               : WithPatterns(*other, std::move(value), captures);
    }
    return actual;
  }
  if (!expected.is_array() || !actual.is_array()) return EscapeLiteral(std::move(actual));
  if (IsInAnyOrder(expected)) {
    return SameItemsInAnyOrder(expected, actual, captures)
               ? expected
               : InAnyOrder(expected.items()[0], std::move(actual));
  }
  for (size_t i = 0; i < actual.items().size(); ++i) {
    Json& item = actual.mutable_items()[i];
    item = i < expected.items().size()
               ? WithPatterns(expected.items()[i], std::move(item), captures)
               : EscapeLiteral(std::move(item));
  }
  return actual;
}

Json WithValues(Json expected, const Captures& captures) {
  if (expected.is_string()) {
    if (CaptureName(expected.string_value()).empty()) return expected;
    const std::optional<Json> value = ValueOf(expected.string_value(), captures);
    return value ? EscapeLiteral(*value) : expected;
  }
  if (expected.is_array()) {
    for (Json& item : expected.mutable_items()) item = WithValues(std::move(item), captures);
  } else if (expected.is_object()) {
    for (auto& [key, value] : expected.mutable_members()) {
      value = WithValues(std::move(value), captures);
    }
  }
  return expected;
}

}  // namespace tidemark::transcript
