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
#include "harness/transcript/match/assign.h"

namespace tidemark::transcript {

using json::Json;

namespace {

constexpr std::string_view kFurther = "...";

bool HasPattern(const Json& expected) {
  if (expected.is_string()) return IsPattern(expected.string_value());
  if (expected.is_array()) {
    return std::any_of(expected.items().begin(), expected.items().end(), HasPattern);
  }
  return expected.is_object() &&
         std::any_of(expected.members().begin(), expected.members().end(),
                     [](const Json::Member& member) { return HasPattern(member.second); });
}

// Compares the items behind "<any_order>" with a list.
bool SameItemsInAnyOrder(const Json& expected, const Json& came, Captures* captures) {
  const std::span items = std::span(expected.items()).subspan(1);
  if (items.size() != came.items().size()) return false;
  const std::vector<size_t> partners =
      Assign(items.size(), items.size(), [&](size_t item, size_t other) {
        Captures tried = captures == nullptr ? Captures() : *captures;
        return SameJson(items[item], came.items()[other], captures == nullptr ? nullptr : &tried);
      });
  for (size_t i = 0; i < items.size(); ++i) {
    if (partners[i] == kNoPartner) return false;
    if (!SameJson(items[i], came.items()[partners[i]], captures)) return false;
  }
  return true;
}

// Returns `came` as a list that may be in any order.
Json InAnyOrder(const Json& mark, Json came) {
  came = Literally(std::move(came));
  came.mutable_items().insert(came.mutable_items().begin(), mark);
  return came;
}

bool SameMembers(const Json& expected, const Json& came, Captures* captures) {
  const bool open = IsOpen(expected);
  const size_t named = expected.members().size() - (open ? 1 : 0);
  if (open ? came.members().size() < named : came.members().size() != named) return false;
  for (const auto& [key, value] : expected.members()) {
    if (open && key == kFurther) continue;
    const Json* other = came.Find(key);
    if (other == nullptr || !SameJson(value, *other, captures)) return false;
  }
  return true;
}

// Returns true if both have the same value for the member, or neither has it.
bool SameMember(const Json* expected, const Json* came, std::string_view member) {
  const Json* one = expected == nullptr ? nullptr : expected->Find(member);
  const Json* other = came == nullptr ? nullptr : came->Find(member);
  if (one == nullptr && expected != nullptr && IsOpen(*expected)) return true;
  if (one == nullptr || other == nullptr) return one == other;
  return SameJson(*one, *other, nullptr);
}

bool MatchesBytes(std::string_view expected, const Json& json, std::string_view came,
                  Captures* captures) {
  const bool may_have_patterns = expected.find("\"<") != std::string_view::npos ||
                                 expected.find("\"$") != std::string_view::npos;
  if (!may_have_patterns || !HasPattern(json)) return expected == came;
  absl::StatusOr<Json> parsed = json::ParseJson(came, json::kNestedLimits);
  if (!parsed.ok() || parsed->Spaced() != came || !SameJson(json, *parsed, captures)) return false;
  return WithPatterns(json, *std::move(parsed), captures).Spaced() == expected;
}

// Returns the members of `came` that an open object names, followed by the rest of that object.
Json OpenWithPatterns(const Json& expected, Json came, Captures* captures) {
  std::vector<Json::Member> members;
  for (auto& [key, value] : came.mutable_members()) {
    const Json* other = key == kFurther ? nullptr : expected.Find(key);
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

}  // namespace

bool IsOpen(const Json& expected) {
  const Json* further = expected.Find(kFurther);
  return further != nullptr && IsAny(*further);
}

bool SameJson(const Json& expected, const Json& came, Captures* captures) {
  if (expected.is_string() && IsPattern(expected.string_value())) {
    return Fits(expected.string_value(), came, captures);
  }
  if (expected.type() != came.type()) return false;
  if (expected.is_object()) return SameMembers(expected, came, captures);
  if (!expected.is_array()) return expected == came;
  if (IsInAnyOrder(expected)) return SameItemsInAnyOrder(expected, came, captures);
  return std::equal(
      expected.items().begin(), expected.items().end(), came.items().begin(), came.items().end(),
      [captures](const Json& one, const Json& other) { return SameJson(one, other, captures); });
}

bool Matches(std::string_view expected, const Json& json, std::string_view came, MatchMode mode,
             Captures* captures) {
  came = WithoutLastBlanks(came);  // no line of a transcript has them
  if (mode == MatchMode::kBytes) return MatchesBytes(expected, json, came, captures);
  absl::StatusOr<Json> parsed = json::ParseJson(came, json::kNestedLimits);
  return parsed.ok() && SameJson(json, *parsed, captures);
}

bool SameOccasion(const Json& expected, const Json& came) {
  if (!SameMember(&expected, &came, "src") || !SameMember(&expected, &came, "dest")) return false;
  const Json* body = expected.Find("body");
  const Json* other = came.Find("body");
  if (body == nullptr && other == nullptr) {
    return SameMember(expected.Find("exit"), came.Find("exit"), "node");
  }
  if (body == nullptr || other == nullptr) return false;
  if (IsAny(*body)) return true;
  if (!SameMember(body, other, "in_reply_to")) return false;
  return body->Find("in_reply_to") != nullptr || SameMember(body, other, "type");
}

Json WithPatterns(const Json& expected, Json came, Captures* captures) {
  if (expected.is_string() && IsPattern(expected.string_value()) &&
      Fits(expected.string_value(), came, captures)) {
    return expected;
  }
  if (expected.is_object() && came.is_object()) {
    if (IsOpen(expected)) return OpenWithPatterns(expected, std::move(came), captures);
    for (auto& [key, value] : came.mutable_members()) {
      const Json* other = expected.Find(key);
      value = other == nullptr ? Literally(std::move(value))
                               : WithPatterns(*other, std::move(value), captures);
    }
    return came;
  }
  if (!expected.is_array() || !came.is_array()) return Literally(std::move(came));
  if (IsInAnyOrder(expected)) {
    return SameItemsInAnyOrder(expected, came, captures)
               ? expected
               : InAnyOrder(expected.items()[0], std::move(came));
  }
  for (size_t i = 0; i < came.items().size(); ++i) {
    Json& item = came.mutable_items()[i];
    item = i < expected.items().size()
               ? WithPatterns(expected.items()[i], std::move(item), captures)
               : Literally(std::move(item));
  }
  return came;
}

Json WithValues(Json expected, const Captures& captures) {
  if (expected.is_string()) {
    if (CaptureName(expected.string_value()).empty()) return expected;
    const std::optional<Json> value = ValueOf(expected.string_value(), captures);
    return value ? Literally(*value) : expected;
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
