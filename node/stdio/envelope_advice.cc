#include "node/stdio/envelope_advice.h"

#include <cstddef>

#include "common/base/concat.h"
#include "common/json/json.h"
#include "common/json/scan.h"
#include "common/text/one_line.h"
#include "node/wire/gateway.h"

namespace tidemark::stdio {
namespace {

// Longer requests are not quoted in the advice, because the log would truncate them. Neither
// are requests that may contain an access token.
constexpr size_t kMaxShownRequestBytes = 1'000;

std::string_view StringMember(const json::JsonView& object, std::string_view name) {
  const json::JsonView* const member = object.Find(name);
  return member != nullptr && member->is_string() ? member->string_value() : "";
}

std::string FormatExampleBody(std::string_view line) {
  if (line.size() > kMaxShownRequestBytes || wire::MaskSecrets(line) != line) return "YOUR_REQUEST";
  const json::Json message = json::ParseJson(line).value_or(json::Json::Object());
  const json::Json* const body_field = message.Find("body");
  json::Json body = body_field != nullptr ? *body_field : message;
  if (body.Find("msg_id") == nullptr) {
    body.mutable_members().emplace_back("msg_id", json::Json::Number(int64_t{1}));
  }
  return OneLineOfJson(body.ToMessageText());
}

}  // namespace

std::optional<std::string> MissingEnvelopeAdvice(std::string_view line, std::string_view node) {
  const std::optional<json::JsonScan> scan = json::ScanJson(line, json::ParseLimits().max_depth);
  if (!scan) return std::nullopt;
  const json::JsonView* const body_field = scan->root().Find("body");
  if (body_field != nullptr && scan->root().Find("src") != nullptr) return std::nullopt;
  const json::JsonView& body = body_field != nullptr ? *body_field : scan->root();
  const std::string_view type = StringMember(body, "type");
  if (type.empty() || body.Find("in_reply_to") != nullptr) return std::nullopt;
  std::string dest(node.empty() ? StringMember(body, "node_id") : node);
  if (dest.empty()) dest = "n1";
  return Concat(
      "refused a message: on stdin, a request needs an envelope with src, dest and body. ",
      node.empty() && type != "init" ? "Send init first (-h has an example), and then: " : "Send: ",
      R"({"src": "c1", "dest": )", json::Json::String(dest).ToMessageText(), R"(, "body": )",
      FormatExampleBody(line), "}");
}

}  // namespace tidemark::stdio
