#include "harness/report/message_summary.h"

#include <algorithm>

#include "common/base/concat.h"
#include "common/base/utf8.h"
#include "harness/workload/clients.h"

namespace tidemark::report {
namespace {

using json::Json;

std::string ValueAt(const Json& object, std::string_view key) {
  const Json* const value = object.Find(key);
  return value == nullptr ? "nothing" : Shortened(value->Canonical());
}

uint64_t SessionIndex(const Json& body) {
  const Json* const session = body.Find("session");
  return session == nullptr ? 0 : NumberAt(*session, "index");
}

// Returns the log index at which `node` says that it served a read itself; 0 if it does not say so.
// A redirected reply may still carry the index of the lagging follower.
uint64_t FollowersIndex(const Json& answer, const std::string& node) {
  const workload::Call read = {.node = node, .replier = node, .reply = answer};
  if (read.Text("served_by") != node || read.Redirected()) return 0;
  // A transcript may have a pattern in place of the index that was proved.
  if (answer.Find("proved_index") != nullptr && !read.Integer("proved_index")) return 0;
  return std::max(NumberAt(answer, "follower_applied_index"), NumberAt(answer, "proved_index"));
}

}  // namespace

std::string TextAt(const Json& object, std::string_view key) {
  const Json* const value = object.Find(key);
  if (value == nullptr) return "";
  return value->is_string() ? value->string_value() : value->Canonical();
}

uint64_t NumberAt(const Json& object, std::string_view key) {
  const Json* const value = object.Find(key);
  return value != nullptr && value->is_number() ? value->AsUint64().value_or(0) : 0;
}

std::string AskedText(const Json& body) {
  const std::string type = TextAt(body, "type");
  const std::string key = Shortened(TextAt(body, "key"), 24);
  if (type == "write") return Concat("write ", key, " = ", ValueAt(body, "value"));
  if (type == "cas") {
    return Concat("cas ", key, " from ", ValueAt(body, "from"), " to ", ValueAt(body, "to"));
  }
  if (type == "txn") return Concat("txn ", ValueAt(body, "txn"));
  if (body.Find("prefix") != nullptr) return Concat(type, " prefix ", ValueAt(body, "prefix"));
  // These fields hold the argument in Maelstrom's other workloads.
  for (const std::string_view field : {"message", "element", "delta", "echo"}) {
    if (key.empty() && body.Find(field) != nullptr) return Concat(type, " ", ValueAt(body, field));
  }
  return key.empty() ? type : Concat(type, " ", key);
}

std::string AnsweredText(const Json& body) {
  if (TextAt(body, "type") == "error") {
    const std::string text = TextAt(body, "text");
    return Shortened(Concat("error ", NumberAt(body, "code"), text.empty() ? "" : ": ", text), 100);
  }
  if (const Json* const changes = body.Find("changes"); changes != nullptr && changes->is_array()) {
    return Counted(changes->items().size(), "change");
  }
  if (TextAt(body, "type") == "scan_ok") return Counted(NumberAt(body, "count"), "key");
  if (body.Find("value") != nullptr) return ValueAt(body, "value");
  if (body.Find("messages") != nullptr) return ValueAt(body, "messages");
  return body.Find("txn") == nullptr ? "ok" : ValueAt(body, "txn");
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

uint64_t NeedOf(const Json& request) {
  return std::max(NumberAt(request, "last_write_index"), SessionIndex(request));
}

uint64_t IndexOf(const Json& answer, const std::string& node, bool writes) {
  const uint64_t of_page = TextAt(answer, "type") == "scan_ok" ? NumberAt(answer, "index") : 0;
  return std::max({SessionIndex(answer), of_page,
                   writes ? NumberAt(answer, "commit_index") : FollowersIndex(answer, node)});
}

std::string Counted(uint64_t count, std::string_view thing) {
  return Concat(count, " ", thing, count == 1 ? "" : "s");
}

std::string Shortened(std::string_view text, size_t max) {
  if (text.size() <= max) return std::string(text);
  return Concat(Truncated(text, max / 2, "…"),
                text.substr(BoundaryAtOrAfter(text, text.size() - max / 2)));
}

}  // namespace tidemark::report
