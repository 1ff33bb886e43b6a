#include "client_cli/local/third_party_reply_normalizer.h"

#include <utility>
#include <vector>

#include "client/reply.h"
#include "cluster/third_party_reply.h"

namespace tidemark::cli {

void ThirdPartyReplyNormalizer::OnRequest(const json::Json& body) {
  const std::optional<uint64_t> id = client::UintField(body, "msg_id");
  const json::Json* const key = body.Find("key");
  if (id && key != nullptr) requests_by_msg_id_[*id] = {key->Canonical(), cluster::HasValue(body)};
}

std::optional<json::Json> ThirdPartyReplyNormalizer::Normalize(json::Json body) {
  const auto pending =
      requests_by_msg_id_.extract(client::UintField(body, "in_reply_to").value_or(0));
  const PendingRequest request = pending ? pending.mapped() : PendingRequest();
  const std::string type = client::StringField(body, "type");
  const bool is_read_reply = type == "ryw_read_ok" || type == "read_ok";
  const bool is_write_reply = type == "write_ok" || type == "cas_ok" || type == "delete_ok";
  if (!is_read_reply && !is_write_reply && type != "error") return std::nullopt;

  if (is_write_reply) {
    has_written_ = true;
    written_keys_.erase(request.key);
    if (request.has_value) written_keys_.insert(request.key);
  }
  body = cluster::NormalizeReply(std::move(body));
  std::vector<json::Json::Member>& fields = body.mutable_members();
  if (is_read_reply && body.Find("value") == nullptr) fields.emplace_back("value", json::Json());
  if (!IsZeroIndexGenuine(request, body)) {
    std::erase(fields,
               json::Json::Member("follower_applied_index", json::Json::Number(int64_t{0})));
  }
  return body;
}

// Whether an applied index of 0 in the reply is real. A node written in Go may print 0 for an unset
// field, which would cause a false warning of a stale read.
// The 0 counts as real if the reply has no value, and either nothing was written yet or the key
// should exist.
bool ThirdPartyReplyNormalizer::IsZeroIndexGenuine(const PendingRequest& read,
                                                   const json::Json& reply) const {
  // Keep an applied index of 0 if the reply has a `proved_index`, because the check for stale reads
  // then uses that index.
  if (reply.Find("proved_index") != nullptr) return true;
  return !cluster::HasValue(reply) && (!has_written_ || written_keys_.contains(read.key));
}

}  // namespace tidemark::cli
