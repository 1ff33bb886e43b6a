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
enum class Code : int64_t { kNotSupported = 10, kKeyDoesNotExist = 20, kPreconditionFailed = 22 };

Json Ok(std::string type) { return Json::Object({{"type", Json::String(std::move(type))}}); }

Json Error(Code code, std::string text) {
  return Json::Object({{"type", Json::String("error")},
                       {"code", Json::Number(static_cast<int64_t>(code))},
                       {"text", Json::String(std::move(text))}});
}

Json Member(const Json& object, std::string_view name) {
  const Json* const value = object.Find(name);
  return value == nullptr ? Json() : *value;
}

}  // namespace

bool IsServiceName(std::string_view name) {
  constexpr std::array<std::string_view, 4> kNames = {"lin-kv", "seq-kv", "lww-kv", "lin-tso"};
  return std::find(kNames.begin(), kNames.end(), name) != kNames.end();
}

std::optional<std::string> Service::Answer(std::string_view line) {
  const absl::StatusOr<Json> message = json::ParseJson(line, json::kNestedLimits);
  if (!message.ok()) return std::nullopt;
  const Json body = Member(*message, "body");
  if (body.Find("msg_id") == nullptr) return std::nullopt;
  Json reply = Reply(body);
  reply.mutable_members().emplace_back("in_reply_to", Member(body, "msg_id"));
  return Json::Object({{"src", Member(*message, "dest")},
                       {"dest", Member(*message, "src")},
                       {"body", std::move(reply)}})
      .Spaced();
}

Json Service::Reply(const Json& request) {
  const Json type = Member(request, "type");
  const std::string_view name = type.is_string() ? std::string_view(type.string_value()) : "";
  const std::string key = Member(request, "key").Canonical();
  if (name == "ts") {
    return Json::Object({{"type", Json::String("ts_ok")}, {"ts", Json::Number(next_time_++)}});
  }
  if (name == "write") {
    values_[key] = Member(request, "value");
    return Ok("write_ok");
  }
  if (name == "cas") return Compare(request);
  if (name != "read") return Error(Code::kNotSupported, Concat("there is no request ", name));
  const auto found = values_.find(key);
  if (found == values_.end()) return Error(Code::kKeyDoesNotExist, "key does not exist");
  return Json::Object({{"type", Json::String("read_ok")}, {"value", found->second}});
}

Json Service::Compare(const Json& request) {
  const std::string key = Member(request, "key").Canonical();
  const auto found = values_.find(key);
  const bool creates = Member(request, "create_if_not_exists") == Json::Bool(true);
  if (found == values_.end() && !creates) {
    return Error(Code::kKeyDoesNotExist, "key does not exist");
  }
  const Json from = Member(request, "from");
  if (found != values_.end() && found->second != from) {
    return Error(Code::kPreconditionFailed,
                 Concat("expected ", from.Spaced(), ", but had ", found->second.Spaced()));
  }
  values_[key] = Member(request, "to");
  return Ok("cas_ok");
}

}  // namespace tidemark::cluster
