#include "cluster/service.h"

#include <algorithm>
#include <array>
#include <utility>

#include "common/base/concat.h"
#include "common/json/nested_limits.h"

namespace tidemark::cluster {
namespace {

using json::Json;

// Maelstrom's error codes.
enum class ErrorCode : int64_t {
  kNotSupported = 10,
  kKeyDoesNotExist = 20,
  kPreconditionFailed = 22
};

Json OkBody(std::string type) { return Json::Object({{"type", Json::String(std::move(type))}}); }

Json ErrorBody(ErrorCode code, std::string text) {
  return Json::Object({{"type", Json::String("error")},
                       {"code", Json::Number(static_cast<int64_t>(code))},
                       {"text", Json::String(std::move(text))}});
}

Json MemberOrNull(const Json& object, std::string_view name) {
  const Json* const value = object.Find(name);
  return value == nullptr ? Json() : *value;
}

}  // namespace

bool IsServiceName(std::string_view name) {
  constexpr std::array<std::string_view, 4> kNames = {"lin-kv", "seq-kv", "lww-kv", "lin-tso"};
  return std::ranges::contains(kNames, name);
}

std::optional<std::string> Service::HandleLine(std::string_view line) {
  const absl::StatusOr<Json> message = json::ParseJson(line, json::kNestedLimits);
  if (!message.ok()) return std::nullopt;
  const Json body = MemberOrNull(*message, "body");
  if (body.Find("msg_id") == nullptr) return std::nullopt;
  Json reply = HandleRequest(body);
  reply.mutable_members().emplace_back("in_reply_to", MemberOrNull(body, "msg_id"));
  return Json::Object({{"src", MemberOrNull(*message, "dest")},
                       {"dest", MemberOrNull(*message, "src")},
                       {"body", std::move(reply)}})
      .ToMessageText();
}

Json Service::HandleRequest(const Json& request) {
  const Json type = MemberOrNull(request, "type");
  const std::string_view type_name = type.is_string() ? std::string_view(type.string_value()) : "";
  const std::string key = MemberOrNull(request, "key").Canonical();
  if (type_name == "ts") {
    return Json::Object({{"type", Json::String("ts_ok")}, {"ts", Json::Number(next_timestamp_++)}});
  }
  if (type_name == "write") {
    values_[key] = MemberOrNull(request, "value");
    return OkBody("write_ok");
  }
  if (type_name == "cas") return CompareAndSet(request);
  if (type_name != "read") {
    return ErrorBody(ErrorCode::kNotSupported, Concat("there is no request ", type_name));
  }
  const auto found = values_.find(key);
  if (found == values_.end()) return ErrorBody(ErrorCode::kKeyDoesNotExist, "key does not exist");
  return Json::Object({{"type", Json::String("read_ok")}, {"value", found->second}});
}

Json Service::CompareAndSet(const Json& request) {
  const std::string key = MemberOrNull(request, "key").Canonical();
  const auto found = values_.find(key);
  const bool may_create = MemberOrNull(request, "create_if_not_exists") == Json::Bool(true);
  if (found == values_.end() && !may_create) {
    return ErrorBody(ErrorCode::kKeyDoesNotExist, "key does not exist");
  }
  const Json from = MemberOrNull(request, "from");
  if (found != values_.end() && found->second != from) {
    return ErrorBody(
        ErrorCode::kPreconditionFailed,
        Concat("expected ", from.ToMessageText(), ", but had ", found->second.ToMessageText()));
  }
  values_[key] = MemberOrNull(request, "to");
  return OkBody("cas_ok");
}

}  // namespace tidemark::cluster
