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
  int64_t request_count = 0;
  // Maps the recorded msg_id, a table slot that is reused after each reply, to the request's
  // number.
  std::map<std::string, int64_t> number_by_msg_id;
};

// Removes the field `name` from the JSON body `*text`, and returns its value as text.
std::string ExtractField(std::string_view name, std::string* text) {
  absl::StatusOr<json::Json> body = json::ParseJson(*text, json::kNestedLimits);
  const json::Json* const found = body.ok() ? body->Find(name) : nullptr;
  if (found == nullptr) return "";
  std::string value = found->Canonical();
  std::erase_if(body->mutable_members(), [&](const auto& member) { return member.first == name; });
  *text = body->ToMessageText();
  return value;
}

}  // namespace

void NameConnections(Timeline* timeline) {
  std::set<std::string> used_names = timeline->initial_nodes;
  for (const Event& event : timeline->events) used_names.insert({event.src, event.dest});
  std::map<std::string, std::map<std::string, Connection>> connections_by_node;
  int64_t last_client_number = 0;
  for (Event& event : timeline->events) {
    // Connection ids start over when a node restarts.
    if (event.kind == Event::Kind::kRestart) connections_by_node.erase(event.node);
    const bool is_request = event.kind == Event::Kind::kFromOutside;
    std::string& client = is_request ? event.src : event.dest;
    if (!client.starts_with(recorder::kConnectionPrefix)) continue;
    Connection& connection = connections_by_node[event.node][client];
    while (connection.name.empty() || used_names.contains(connection.name)) {
      connection.name = Concat("c", ++last_client_number);
    }
    client = connection.name;
    int64_t& number =
        connection
            .number_by_msg_id[ExtractField(is_request ? "msg_id" : "in_reply_to", &event.text)];
    if (is_request) number = ++connection.request_count;
    event.request_number = number;
  }
}

}  // namespace tidemark::recording
