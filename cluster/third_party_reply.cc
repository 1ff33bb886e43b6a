#include "cluster/third_party_reply.h"

#include <cmath>
#include <cstdint>
#include <cstdlib>
#include <optional>

#include "common/base/concat.h"

namespace tidemark::cluster {
namespace {

bool IsUnset(const json::Json& field) {
  return field.is_null() || (field.is_string() && field.string_value().empty());
}

// Returns the integer that a number such as 3.0 or 1.0E7 stands for.
std::optional<int64_t> FloatAsInteger(const json::Json& field, bool allow_rounding = false) {
  if (!field.is_number() || field.AsInt64()) return std::nullopt;
  const double number = std::strtod(field.number_text().c_str(), nullptr);
  if (std::abs(number) > static_cast<double>(json::kMaxSafeInteger)) return std::nullopt;
  if (!allow_rounding && number != std::round(number)) return std::nullopt;
  return std::llround(number);
}

}  // namespace

json::Json NormalizeReply(json::Json body) {
  if (!body.is_object()) return body;
  for (auto& [name, field] : body.mutable_members()) {
    if (!name.ends_with("_index") && name != "code" && name != "waited_ms") continue;
    if (const std::optional<int64_t> integer = FloatAsInteger(field, name == "waited_ms")) {
      field = json::Json::Number(*integer);
    }
  }
  std::erase_if(body.mutable_members(), [](const json::Json::Member& member) {
    const auto& [name, field] = member;
    if (name == "value" || name == "echo") return false;
    return IsUnset(field) || (name == "proved_index" && field == json::Json::Number(int64_t{0}));
  });
  return body;
}

bool HasValue(const json::Json& body) {
  const json::Json* const value = body.Find("value");
  return value != nullptr && !IsUnset(*value);
}

std::string AdviceOnInReplyTo(const json::Json& body) {
  const json::Json* const field = body.Find("in_reply_to");
  const std::optional<int64_t> integer = field == nullptr ? std::nullopt : FloatAsInteger(*field);
  if (!integer) return "";
  return Concat(R"(in_reply_to must be an integer, as in Maelstrom: print "in_reply_to": )",
                *integer);
}

}  // namespace tidemark::cluster
