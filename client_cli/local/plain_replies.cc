#include "client_cli/local/plain_replies.h"

#include <utility>
#include <vector>

#include "client/reply.h"
#include "cluster/plain_reply.h"

namespace tidemark::cli {

void PlainReplies::OnRequest(const json::Json& body) {
  const std::optional<uint64_t> id = client::UintOf(body, "msg_id");
  const json::Json* const key = body.Find("key");
  if (id && key != nullptr) unanswered_[*id] = {key->Canonical(), cluster::HasValue(body)};
}

std::optional<json::Json> PlainReplies::Normalize(json::Json body) {
  const auto asked = unanswered_.extract(client::UintOf(body, "in_reply_to").value_or(0));
  const Request request = asked ? asked.mapped() : Request();
  const std::string type = client::StringOf(body, "type");
  const bool reads = type == "ryw_read_ok" || type == "read_ok";
  const bool writes = type == "write_ok" || type == "cas_ok" || type == "delete_ok";
  if (!reads && !writes && type != "error") return std::nullopt;

  if (writes) {
    has_written_ = true;
    written_keys_.erase(request.key);
    if (request.has_value) written_keys_.insert(request.key);
  }
  body = cluster::NormalizeReply(std::move(body));
  std::vector<json::Json::Member>& fields = body.mutable_members();
  if (reads && body.Find("value") == nullptr) fields.emplace_back("value", json::Json());
  if (!MeansIndexZero(request, body)) {
    std::erase(fields,
               json::Json::Member("follower_applied_index", json::Json::Number(int64_t{0})));
  }
  return body;
}

// 0 is how Go says "not set", but an empty follower says it too. A false alarm is worse than a
// miss, so the node counts as empty only before any write, or if it lacks a written key.
bool PlainReplies::MeansIndexZero(const Request& read, const json::Json& reply) const {
  if (reply.Find("proved_index") != nullptr) return true;  // the read is judged by that index
  return !cluster::HasValue(reply) && (!has_written_ || written_keys_.contains(read.key));
}

}  // namespace tidemark::cli
