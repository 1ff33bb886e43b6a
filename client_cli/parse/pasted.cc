#include "client_cli/parse/pasted.h"

#include <algorithm>
#include <initializer_list>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "client/reply.h"
#include "common/base/concat.h"
#include "protocol/request_codec.h"

namespace tidemark::cli {
namespace {

bool HasType(const json::Json& body, std::initializer_list<std::string_view> types) {
  return std::find(types.begin(), types.end(), client::StringOf(body, "type")) != types.end();
}

void RemoveMember(std::string_view name, json::Json* body) {
  std::erase_if(body->mutable_members(), [name](const auto& one) { return one.first == name; });
}

}  // namespace

absl::StatusOr<Command> ParsePasted(const std::vector<Word>& words) {
  json::ParseError error;
  const absl::StatusOr<json::Json> message = json::ParseJson(words.front().text, {}, &error);
  if (!message.ok()) return absl::InvalidArgumentError("this request is not JSON: " + error.what);
  if (words.size() > 1) {
    return absl::InvalidArgumentError(
        Concat("unexpected argument ", words[1].text, " after the request"));
  }
  const json::Json* const body = message->Find("body");
  Pasted pasted{body == nullptr ? *message : *body, client::StringOf(*message, "dest")};
  const std::string type = client::StringOf(pasted.body, "type");
  if (type.empty()) {
    return absl::InvalidArgumentError(
        R"(a request needs a type, as in {"type": "read", "key": "x"})");
  }
  const protocol::RequestType* const known = protocol::FindRequest(type, protocol::Source::kClient);
  if (known == nullptr || !protocol::IsForServer(*known)) {
    return absl::InvalidArgumentError(Concat("this client sends no request of the type ", type,
                                             "; docs/protocol.md lists the requests"));
  }
  RemoveMember("msg_id", &pasted.body);  // the client numbers its requests itself
  RemoveMember("in_reply_to", &pasted.body);
  return pasted;
}

bool OnlyReads(const Pasted& request) {
  return HasType(request.body, {"read", "ryw_read", "batch_read", "scan", "changes", "status",
                                "members", "echo"});
}

bool IsWriteWithoutId(const Pasted& request) {
  return HasType(request.body, {"write", "cas", "delete", "txn"}) &&
         request.body.Find("once") == nullptr;
}

client::Call CallOfPasted(const Pasted& request, client::SessionState* session) {
  json::Json body = request.body;
  client::Call call;
  const json::Json* const own = body.Find("session");
  if (own == nullptr || *own == json::Json::Object()) {
    call.session = session;
    RemoveMember("session", &body);
    RemoveMember("accept_restored", &body);
    if (HasType(body, {"ryw_read", "batch_read", "scan", "changes"})) {
      const auto has = [&body](std::string_view name) { return body.Find(name) != nullptr; };
      const bool has_chosen = has("max_staleness_ms") || has("stale_if_error_ms") ||
                              has("last_write_index") || has("since");
      call.freshness = has_chosen ? client::Freshness::kChosen : client::Freshness::kSession;
    } else if (!HasType(body, {"read", "write", "cas", "delete", "txn"})) {
      call.freshness = client::Freshness::kChosen;
    }
    const uint64_t index = session->last_write_index();
    const bool is_less = body.Find("last_write_index") == nullptr ||
                         client::UintOf(body, "last_write_index").value_or(index) < index;
    // Add the session's last_write_index to the read types listed below. Add it to other requests
    // only if it exceeds the index in the session token.
    const std::optional<client::Seen> seen = session->seen();
    const bool is_beyond_token = seen && seen->index > seen->tokens.back().index;
    if (is_less &&
        (is_beyond_token || HasType(body, {"ryw_read", "batch_read", "scan", "changes"}))) {
      RemoveMember("last_write_index", &body);
      body.mutable_members().emplace_back("last_write_index", json::Json::Number(index));
    }
  }
  call.body = body.Spaced();
  return call;
}

}  // namespace tidemark::cli
