#include "harness/report/message_summary.h"

#include <algorithm>

#include "common/base/concat.h"
#include "common/base/utf8.h"
#include "harness/workload/clients.h"

namespace tidemark::report {
namespace {

using json::Json;

std::string FormatValue(const Json& object, std::string_view key) {
  const Json* const value = object.Find(key);
  return value == nullptr ? "nothing" : ShortenMiddle(value->Canonical());
}

uint64_t SessionIndex(const Json& body) {
  const Json* const session = body.Find("session");
  return session == nullptr ? 0 : FieldNumber(*session, "index");
}

// Returns the log index at which `node` says that it served a read itself; 0 if it does not say so.
// A redirected reply may still carry the index of the lagging follower.
uint64_t FollowerReadIndex(const Json& reply, const std::string& node) {
  const workload::Call read = {.node = node, .replying_node = node, .reply = reply};
  if (read.ReplyString("served_by") != node || read.SuggestsRedirect()) return 0;
  // A transcript may have a pattern in place of the index that was proved.
  if (reply.Find("proved_index") != nullptr && !read.ReplyInteger("proved_index")) return 0;
  return std::max(FieldNumber(reply, "follower_applied_index"), FieldNumber(reply, "proved_index"));
}

}  // namespace

std::string FieldText(const Json& object, std::string_view key) {
  const Json* const value = object.Find(key);
  if (value == nullptr) return "";
  return value->is_string() ? value->string_value() : value->Canonical();
}

uint64_t FieldNumber(const Json& object, std::string_view key) {
  const Json* const value = object.Find(key);
  return value != nullptr && value->is_number() ? value->AsUint64().value_or(0) : 0;
}

std::string SummarizeRequest(const Json& body) {
  const std::string type = FieldText(body, "type");
  const std::string key = ShortenMiddle(FieldText(body, "key"), 24);
  if (type == "write") return Concat("write ", key, " = ", FormatValue(body, "value"));
  if (type == "cas") {
    return Concat("cas ", key, " from ", FormatValue(body, "from"), " to ",
                  FormatValue(body, "to"));
  }
  if (type == "txn") return Concat("txn ", FormatValue(body, "txn"));
  if (body.Find("prefix") != nullptr) return Concat(type, " prefix ", FormatValue(body, "prefix"));
  // These fields hold the argument in Maelstrom's other workloads.
  for (const std::string_view field : {"message", "element", "delta", "echo"}) {
    if (key.empty() && body.Find(field) != nullptr) {
      return Concat(type, " ", FormatValue(body, field));
    }
  }
  return key.empty() ? type : Concat(type, " ", key);
}

std::string SummarizeReply(const Json& body) {
  if (FieldText(body, "type") == "error") {
    const std::string text = FieldText(body, "text");
    return ShortenMiddle(
        Concat("error ", FieldNumber(body, "code"), text.empty() ? "" : ": ", text), 100);
  }
  if (const Json* const changes = body.Find("changes"); changes != nullptr && changes->is_array()) {
    return FormatCount(changes->items().size(), "change");
  }
  if (FieldText(body, "type") == "scan_ok") return FormatCount(FieldNumber(body, "count"), "key");
  if (body.Find("value") != nullptr) return FormatValue(body, "value");
  if (body.Find("messages") != nullptr) return FormatValue(body, "messages");
  return body.Find("txn") == nullptr ? "ok" : FormatValue(body, "txn");
}

std::vector<std::string> KeysOf(const Json& body) {
  std::vector<std::string> keys;
  if (const Json* const key = body.Find("key")) keys.push_back(key->Canonical());
  const Json* const steps = body.Find("txn");
  if (steps == nullptr || !steps->is_array()) return keys;
  for (const Json& step : steps->items()) {
    if (step.is_array() && step.items().size() > 1) keys.push_back(step.items()[1].Canonical());
  }
  return keys;
}

bool IsWrite(std::string_view type) {
  return type == "write" || type == "cas" || type == "delete" || type == "txn";
}

uint64_t MinIndexOf(const Json& request) {
  return std::max(FieldNumber(request, "last_write_index"), SessionIndex(request));
}

uint64_t ReplyLogIndexOf(const Json& reply, const std::string& node, bool is_write) {
  const uint64_t scan_index =
      FieldText(reply, "type") == "scan_ok" ? FieldNumber(reply, "index") : 0;
  return std::max({SessionIndex(reply), scan_index,
                   is_write ? FieldNumber(reply, "commit_index") : FollowerReadIndex(reply, node)});
}

std::string FormatCount(uint64_t count, std::string_view noun) {
  return Concat(count, " ", noun, count == 1 ? "" : "s");
}

std::string ShortenMiddle(std::string_view text, size_t max_bytes) {
  if (text.size() <= max_bytes) return std::string(text);
  return Concat(Truncated(text, max_bytes / 2, "…"),
                text.substr(BoundaryAtOrAfter(text, text.size() - max_bytes / 2)));
}

}  // namespace tidemark::report
