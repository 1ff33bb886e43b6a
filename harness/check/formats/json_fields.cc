#include "harness/check/formats/json_fields.h"

#include <algorithm>

#include "common/base/concat.h"
#include "common/base/status_text.h"
#include "harness/check/operation.h"
#include "harness/check/state.h"

namespace tidemark::check {

using json::Json;

namespace {

// Returns the "must be ..." text of the error message for the malformed step `item`.
std::string ExpectedStepsText(const Json& item) {
  const bool is_named = item.is_array() && !item.items().empty() && item.items()[0].is_string();
  const std::string name = is_named ? item.items()[0].string_value() : "";
  const auto describe_step = [&](std::string_view arguments, std::string_view result) {
    return Concat(R"(a list with steps like [")", name, R"(", key)", arguments, "], followed by ",
                  result, R"( only if the outcome is "ok")");
  };
  if (name == "add") return describe_step(", integer", "the sum if and");
  if (name == "delete") return describe_step("", "the old value");
  if (name == "set_ttl" || name == "set_ttl_if_none") {
    return describe_step(", ttl", "the remaining ttl");
  }
  return R"(a list of ["r", key, value], ["w", key, value] and ["append", key, value])";
}

}  // namespace

int64_t JsonFields::IntegerOr(std::string_view name, int64_t min, int64_t max,
                              int64_t default_value) {
  return Has(name) ? Integer(name, min, max) : default_value;
}

bool JsonFields::BoolOr(std::string_view name, bool default_value) {
  return Has(name) ? Bool(name) : default_value;
}

size_t JsonFields::OneOf(std::string_view name, const std::vector<std::string_view>& names) {
  const Json* json = Take(name);
  if (json != nullptr && json->is_string()) {
    const auto found = std::ranges::find(names, json->string_value());
    if (found != names.end()) return found - names.begin();
  }
  std::string expected = "one of";
  for (std::string_view allowed_name : names) ConcatTo(&expected, " \"", allowed_name, "\"");
  Wrong(name, expected, json);
  return 0;
}

TextId JsonFields::InternField(std::string_view name) {
  const Json* json = Take(name);
  return json == nullptr ? kMissing : history_->Intern(json->Canonical());
}

Transaction JsonFields::ParseSteps(std::string_view name, bool has_reply,
                                   std::vector<KeyVersion>* conditions) {
  Transaction steps;
  const Json* json = Take(name);
  if (json == nullptr || !json->is_array()) {
    Wrong(name, "a list of steps", json);
    return steps;
  }
  for (const Json& item : json->items()) {
    if (const std::optional<TxnStep> step = ParseStep(item, has_reply)) {
      steps.push_back(*step);
    } else if (const std::optional<KeyVersion> condition = ParseCondition(item)) {
      conditions->push_back(*condition);
    } else {
      Wrong(name, ExpectedStepsText(item), &item);
    }
  }
  return steps;
}

std::optional<TxnStep> JsonFields::ParseStep(const Json& json, bool has_reply) {
  if (!json.is_array() || json.items().size() < 2 || !json.items()[0].is_string()) {
    return std::nullopt;
  }
  const std::vector<Json>& parts = json.items();
  const bool keeps_ttl = parts[0].string_value() == kWriteKeepTtlName;
  const auto* const name = std::ranges::find(kStepNames, keeps_ttl ? "w" : parts[0].string_value());
  if (name == std::end(kStepNames)) return std::nullopt;
  TxnStep step{static_cast<TxnStep::Kind>(name - kStepNames),
               history_->Intern(parts[1].Canonical())};
  step.keeps_ttl = keeps_ttl;
  const bool is_add = step.kind == TxnStep::Kind::kAdd;
  size_t value_index = 2;  // the index of the value in `parts`
  if (is_add || SetsTtl(step)) {
    if (parts.size() == value_index) return std::nullopt;
    const std::optional<int64_t> number = ParseInteger(parts[value_index++].Canonical());
    if (!number || (!is_add && *number < 1)) return std::nullopt;
    step.operand = *number;
  }
  if (parts.size() == value_index && HasExactResult(step) && !(is_add && has_reply)) return step;
  if (parts.size() != value_index + 1 || (HasExactResult(step) && !has_reply)) return std::nullopt;
  if (value_index == 3 && !ParseInteger(parts[value_index].Canonical())) return std::nullopt;
  const bool found_nothing = step.kind == TxnStep::Kind::kRead && parts[value_index].is_null();
  if (!found_nothing) step.value = history_->Intern(parts[value_index].Canonical());
  return step;
}

std::optional<KeyVersion> JsonFields::ParseCondition(const Json& json) {
  if (!json.is_array() || json.items().size() != 3) return std::nullopt;
  const std::vector<Json>& parts = json.items();
  if (parts[0] != Json::String("if_index") || !parts[2].is_number()) return std::nullopt;
  const std::optional<uint64_t> index = parts[2].AsUint64();
  if (!index) return std::nullopt;
  return KeyVersion{history_->Intern(parts[1].Canonical()), *index};
}

void JsonFields::ForEachObject(std::string_view name, absl::FunctionRef<void(JsonFields*)> read) {
  const Json* json = Take(name);
  if (json == nullptr || !json->is_array()) return Wrong(name, "a list of objects", json);
  for (const Json& item : json->items()) {
    if (!item.is_object()) return Wrong(name, "a list of objects", &item);
    JsonFields fields(item, history_);
    read(&fields);
    const absl::Status status = fields.Finish();
    if (status.ok()) continue;
    Fail(absl::InvalidArgumentError(Concat("in \"", name, "\": ", MessageOf(status))));
  }
}

}  // namespace tidemark::check
