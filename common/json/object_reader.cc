#include "common/json/object_reader.h"

#include <algorithm>
#include <optional>

#include "common/base/concat.h"
#include "common/json/excerpt.h"

namespace tidemark::json {

namespace {

bool TakeStrings(const Json& array, std::vector<std::string>* out) {
  if (!array.is_array()) return false;
  for (const Json& item : array.items()) {
    if (!item.is_string()) return false;
    out->push_back(item.string_value());
  }
  return true;
}

std::optional<int64_t> IntegerWithin(const Json* value, int64_t min, int64_t max) {
  if (value == nullptr || !value->is_number()) return std::nullopt;
  const std::optional<int64_t> number = value->AsInt64();
  return number && *number >= min && *number <= max ? number : std::nullopt;
}

}  // namespace

const Json* ObjectReader::Take(std::string_view key) { return taken_.emplace_back(Peek(key)); }

void ObjectReader::Wrong(std::string_view key, std::string_view expected, const Json* actual) {
  if (!status_.ok()) return;
  const std::string found = actual == nullptr ? "missing" : Shortened(actual->ToMessageText());
  Fail(absl::InvalidArgumentError(Concat("\"", key, "\" must be ", expected, ", not ", found)));
}

int64_t ObjectReader::Integer(std::string_view key, int64_t min, int64_t max) {
  const std::optional<int64_t> number = IntegerWithin(Take(key), min, max);
  if (!number) Wrong(key, Concat("an integer from ", min, " to ", max), Peek(key));
  return number.value_or(0);
}

std::string ObjectReader::String(std::string_view key) {
  const Json* value = Take(key);
  if (value != nullptr && value->is_string()) return value->string_value();
  Wrong(key, "a string", value);
  return "";
}

int64_t ObjectReader::Natural(std::string_view key) {
  constexpr int64_t kMax = int64_t{1} << 40;  // 34 years in milliseconds
  const std::optional<int64_t> number = IntegerWithin(Take(key), 0, kMax);
  if (!number) Wrong(key, "a whole number from 0", Peek(key));
  return number.value_or(0);
}

bool ObjectReader::Bool(std::string_view key) {
  const Json* value = Take(key);
  if (value != nullptr && value->is_bool()) return value->bool_value();
  Wrong(key, "true or false", value);
  return false;
}

std::vector<std::string> ObjectReader::Strings(std::string_view key) {
  std::vector<std::string> strings;
  const Json* value = Take(key);
  if (value == nullptr || !TakeStrings(*value, &strings)) Wrong(key, "a list of strings", value);
  return strings;
}

std::vector<int64_t> ObjectReader::Integers(std::string_view key) {
  constexpr std::string_view kExpected = "a list of whole numbers";
  const Json* value = Take(key);
  std::vector<int64_t> integers;
  if (value == nullptr || !value->is_array()) {
    Wrong(key, kExpected, value);
    return integers;
  }
  for (const Json& item : value->items()) {
    const std::optional<int64_t> number = item.is_number() ? item.AsInt64() : std::nullopt;
    if (!number) Wrong(key, kExpected, value);
    integers.push_back(number.value_or(0));
  }
  return integers;
}

std::vector<std::vector<std::string>> ObjectReader::Groups(std::string_view key) {
  constexpr std::string_view kExpected = "a list of lists of nodes";
  const Json* value = Take(key);
  if (value == nullptr || !value->is_array()) {
    Wrong(key, kExpected, value);
    return {};
  }
  std::vector<std::vector<std::string>> groups;
  for (const Json& group : value->items()) {
    if (!TakeStrings(group, &groups.emplace_back())) Wrong(key, kExpected, value);
  }
  return groups;
}

const Json& ObjectReader::Object(std::string_view key) {
  static const Json& kEmpty = *new Json(Json::Object());
  const Json* value = Take(key);
  if (value != nullptr && value->is_object()) return *value;
  Wrong(key, "an object", value);
  return kEmpty;
}

absl::Status ObjectReader::Finish() {
  if (!status_.ok()) return status_;
  for (const auto& [key, value] : object_.members()) {
    if (std::ranges::contains(taken_, &value)) continue;
    return absl::InvalidArgumentError(Concat("\"", key, "\" is not a known field; its value is ",
                                             Shortened(value.ToMessageText())));
  }
  return absl::OkStatus();
}

}  // namespace tidemark::json
