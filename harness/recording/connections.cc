#include "harness/recording/connections.h"

#include <algorithm>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <string_view>

#include "common/base/concat.h"
#include "common/json/json.h"
#include "common/json/nested_limits.h"
#include "node/recorder/output_codec.h"

namespace tidemark::recording {
namespace {

struct Connection {
  std::string name;
  int64_t requests = 0;
  // Maps the recorded msg_id, a table slot that is reused after each reply, to the request's
  // number.
  std::map<std::string, int64_t> numbers;
};

// Removes the field `name` from the JSON body `*text`, and returns its value as text.
std::string TakeOut(std::string_view name, std::string* text) {
  absl::StatusOr<json::Json> body = json::ParseJson(*text, json::kNestedLimits);
  const json::Json* const found = body.ok() ? body->Find(name) : nullptr;
  if (found == nullptr) return "";
  std::string value = found->Canonical();
  std::erase_if(body->mutable_members(), [&](const auto& member) { return member.first == name; });
  *text = body->Spaced();
  return value;
}

}  // namespace

void NameConnections(Timeline* timeline) {
  std::set<std::string> taken = timeline->founders;
  for (const Event& event : timeline->events) taken.insert({event.src, event.dest});
  std::map<std::string, std::map<std::string, Connection>> by_node;
  int64_t named = 0;
  for (Event& event : timeline->events) {
    // Connection ids start over when a node restarts.
    if (event.kind == Event::Kind::kRestart) by_node.erase(event.node);
    const bool asks = event.kind == Event::Kind::kHeard;
    std::string& client = asks ? event.src : event.dest;
    if (!client.starts_with(recorder::kConnectionPrefix)) continue;
    Connection& connection = by_node[event.node][client];
    while (connection.name.empty() || taken.contains(connection.name)) {
      connection.name = Concat("c", ++named);
    }
    client = connection.name;
    int64_t& number = connection.numbers[TakeOut(asks ? "msg_id" : "in_reply_to", &event.text)];
    if (asks) number = ++connection.requests;
    event.number = number;
  }
}

}  // namespace tidemark::recording
