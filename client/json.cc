#include "common/json/json.h"

#include <utility>

#include "client/client.h"

namespace tidemark::client {

Json::Json(std::string_view value) {
  text_.clear();
  json::AppendQuoted(value, &text_);
}

std::optional<Json> Json::Parse(std::string_view text) {
  const absl::StatusOr<json::Json> json = json::ParseJson(text);
  return json.ok() ? std::optional<Json>(FromText(json->Canonical())) : std::nullopt;
}

Json Json::FromText(std::string text) {
  Json json;
  json.text_ = std::move(text);
  return json;
}

Json Json::Missing() {
  Json json;
  json.is_missing_ = true;
  return json;
}

std::optional<std::string> Json::AsString() const {
  const absl::StatusOr<json::Json> json = json::ParseJson(text_);
  return json.ok() && json->is_string() ? std::optional(json->string_value()) : std::nullopt;
}

std::optional<int64_t> Json::AsInteger() const {
  const absl::StatusOr<json::Json> json = json::ParseJson(text_);
  return json.ok() && json->is_number() ? json->AsInt64() : std::nullopt;
}

}  // namespace tidemark::client
