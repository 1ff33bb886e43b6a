#include "harness/transcript/match/comparer.h"

#include <optional>
#include <variant>

#include "common/base/concat.h"
#include "common/json/json.h"
#include "common/json/nested_limits.h"
#include "harness/transcript/match/assign.h"

namespace tidemark::transcript {

using json::Json;

const Json& Comparer::JsonOf(size_t line) const {
  return std::get<Expected>(script_.lines[line].step).json;
}

bool Comparer::Compare(size_t line, const std::string& actual, Captures* captures) const {
  return Matches(ExpectedText(script_.lines[line]), JsonOf(line), actual, mode_, captures);
}

bool Comparer::Same(size_t line, const std::string& actual) {
  if (!captures_.empty()) known_[line] = captures_;
  Captures captures = captures_;
  if (!Compare(line, actual, &captures)) return false;
  captures_ = std::move(captures);
  return true;
}

bool Comparer::IsForbidden(size_t line, const std::string& actual) const {
  const absl::StatusOr<Json> json = json::ParseJson(actual, json::kNestedLimits);
  Captures captures = captures_;
  return json.ok() && SameJson(std::get<Never>(script_.lines[line].step).json, *json, &captures);
}

std::vector<size_t> Comparer::PairUp(const std::vector<size_t>& lines,
                                     const std::vector<std::string>& actual) const {
  // Each message is compared with many lines.
  std::vector<absl::StatusOr<Json>> jsons;
  for (const std::string& text : actual)
    jsons.push_back(json::ParseJson(text, json::kNestedLimits));
  const auto matches = [&](size_t line, size_t message) {
    Captures captures = captures_;
    if (mode_ == MatchMode::kBytes) return Compare(lines[line], actual[message], &captures);
    return jsons[message].ok() && SameJson(JsonOf(lines[line]), *jsons[message], &captures);
  };
  const auto may_replace = [&](size_t line, size_t message) {
    return jsons[message].ok() && SameExchange(JsonOf(lines[line]), *jsons[message]);
  };
  std::vector<size_t> partners = Assign(lines.size(), actual.size(), matches);
  AssignRest(actual.size(), may_replace, &partners);
  AssignRest(
      actual.size(), [](size_t, size_t) { return true; }, &partners);
  return partners;
}

void Comparer::Learn(size_t line, const std::string& actual) {
  const absl::StatusOr<Json> json = json::ParseJson(actual, json::kNestedLimits);
  if (json.ok() && SameExchange(JsonOf(line), *json)) WithPatterns(JsonOf(line), *json, &captures_);
}

absl::StatusOr<std::string> Comparer::NodeNamed(const std::string& name) const {
  if (CaptureName(name).empty()) return name;
  const std::optional<Json> value = ValueOf(name, captures_);
  if (value && value->is_string()) return value->string_value();
  return absl::NotFoundError(
      Concat(name, " is not the name of a node, but ", value ? value->Spaced() : "has no value"));
}

}  // namespace tidemark::transcript
