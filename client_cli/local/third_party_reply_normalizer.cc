#include "client_cli/local/third_party_reply_normalizer.h"

#include <utility>
#include <vector>

#include "client/reply.h"
#include "cluster/third_party_reply.h"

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

// Whether an applied index of 0 in the reply is real. A node written in Go may print 0 for an unset
// field, which would cause a false warning of a stale read.
// The 0 counts as real if the reply has no value, and either nothing was written yet or the key
// should exist.
bool PlainReplies::MeansIndexZero(const Request& read, const json::Json& reply) const {
  // Keep an applied index of 0 if the reply has a `proved_index`, because the check for stale reads
  // then uses that index.
  if (reply.Find("proved_index") != nullptr) return true;
  return !cluster::HasValue(reply) && (!has_written_ || written_keys_.contains(read.key));
}

}  // namespace tidemark::cli
