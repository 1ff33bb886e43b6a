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
std::string ExpectedSteps(const Json& item) {
  const bool is_named = item.is_array() && !item.items().empty() && item.items()[0].is_string();
  const std::string name = is_named ? item.items()[0].string_value() : "";
  const auto like = [&](std::string_view arguments, std::string_view result) {
    return Concat(R"(a list with steps like [")", name, R"(", key)", arguments, "], followed by ",
                  result, R"( only if the outcome is "ok")");
  };
  if (name == "add") return like(", integer", "the sum if and");
  if (name == "delete") return like("", "the old value");
  if (name == "set_ttl" || name == "set_ttl_if_none") return like(", ttl", "the remaining ttl");
  return R"(a list of ["r", key, value], ["w", key, value] and ["append", key, value])";
}

}  // namespace

int64_t JsonFields::IntegerOr(std::string_view name, int64_t min, int64_t max, int64_t otherwise) {
  return Has(name) ? Integer(name, min, max) : otherwise;
}

bool JsonFields::BoolOr(std::string_view name, bool otherwise) {
  return Has(name) ? Bool(name) : otherwise;
}

size_t JsonFields::OneOf(std::string_view name, const std::vector<std::string_view>& names) {
  const Json* json = Take(name);
  if (json != nullptr && json->is_string()) {
    const auto found = std::find(names.begin(), names.end(), json->string_value());
    if (found != names.end()) return found - names.begin();
  }
  std::string expected = "one of";
  for (std::string_view one : names) ConcatTo(&expected, " \"", one, "\"");
  Wrong(name, expected, json);
  return 0;
}

TextId JsonFields::Text(std::string_view name) {
  const Json* json = Take(name);
  return json == nullptr ? kMissing : history_->Intern(json->Canonical());
}

Transaction JsonFields::Steps(std::string_view name, bool answered,
                              std::vector<KeyIndex>* conditions) {
  Transaction steps;
  const Json* json = Take(name);
  if (json == nullptr || !json->is_array()) {
    Wrong(name, "a list of steps", json);
    return steps;
  }
  for (const Json& item : json->items()) {
    if (const std::optional<TxnStep> step = Step(item, answered)) {
      steps.push_back(*step);
    } else if (const std::optional<KeyIndex> condition = Condition(item)) {
      conditions->push_back(*condition);
    } else {
      Wrong(name, ExpectedSteps(item), &item);
    }
  }
  return steps;
}

std::optional<TxnStep> JsonFields::Step(const Json& json, bool answered) {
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
  const bool adds = step.kind == TxnStep::Kind::kAdd;
  size_t at = 2;  // the index of the value in `parts`
  if (adds || SetsTtl(step)) {
    if (parts.size() == at) return std::nullopt;
    const std::optional<int64_t> number = IntegerIn(parts[at++].Canonical());
    if (!number || (!adds && *number < 1)) return std::nullopt;
    step.number = *number;
  }
  if (parts.size() == at && IsExact(step) && !(adds && answered)) return step;
  if (parts.size() != at + 1 || (IsExact(step) && !answered)) return std::nullopt;
  if (at == 3 && !IntegerIn(parts[at].Canonical())) return std::nullopt;
  const bool nothing = step.kind == TxnStep::Kind::kRead && parts[at].is_null();
  if (!nothing) step.value = history_->Intern(parts[at].Canonical());
  return step;
}

std::optional<KeyIndex> JsonFields::Condition(const Json& json) {
  if (!json.is_array() || json.items().size() != 3) return std::nullopt;
  const std::vector<Json>& parts = json.items();
  if (parts[0] != Json::String("if_index") || !parts[2].is_number()) return std::nullopt;
  const std::optional<uint64_t> index = parts[2].AsUint64();
  if (!index) return std::nullopt;
  return KeyIndex{history_->Intern(parts[1].Canonical()), *index};
}

void JsonFields::Objects(std::string_view name, absl::FunctionRef<void(JsonFields*)> read) {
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
