#include "harness/transcript/update/roles.h"

#include <algorithm>
#include <iterator>
#include <variant>
#include <vector>

#include "absl/strings/ascii.h"
#include "cluster/envelope.h"
#include "harness/transcript/lines.h"
#include "harness/transcript/script/redaction.h"

namespace tidemark::transcript {
namespace {

using json::Json;

bool HasWord(std::string_view text, std::string_view word) {
  const auto is_in_word = [text](size_t offset) {
    return offset < text.size() && (absl::ascii_isalnum(text[offset]) || text[offset] == '_');
  };
  for (size_t offset = text.find(word); offset != text.npos; offset = text.find(word, offset + 1)) {
    if ((offset == 0 || !is_in_word(offset - 1)) && !is_in_word(offset + word.size())) return true;
  }
  return false;
}

}  // namespace

RoleSubstituter::RoleSubstituter(const Script& script, const CapturesByLine& captures)
    : script_(script) {
  RoleBindings bindings;
  for (const auto& [line, bound_roles] : captures) {
    if (!std::holds_alternative<RolesDirective>(script.lines[line].step)) continue;
    for (const auto& [name, node] : bound_roles) {
      const std::string role = "$" + name;
      std::erase_if(bindings.role_by_node, [&](const auto& old) { return old.second == role; });
      bindings.role_by_node[node.string_value()] = role;
      bindings.node_by_role[name] = node;
    }
    bindings_by_line_[line] = bindings;
  }
  if (bindings_by_line_.empty()) return;
  for (size_t i = 0; i < script.lines.size(); ++i) {
    if (std::holds_alternative<ExpectedLine>(script.lines[i].step)) continue;
    const std::optional<cluster::Envelope> request = cluster::ParseEnvelope(script.lines[i].text);
    if (!request) continue;
    request_dests_[{request->src, request->IntegerField("msg_id")}][i] = request->dest;
    if (request->type() == "init") continue;
    ForEachString(ParseLinesAsJson({request->body})[0],
                  [this](const std::string& text) { client_strings_.insert(text); });
  }
}

Json RoleSubstituter::Apply(Json expected, const std::string& actual, size_t line) const {
  const auto next_bindings = bindings_by_line_.upper_bound(line);
  if (next_bindings == bindings_by_line_.begin()) return expected;
  RoleBindings bindings = std::prev(next_bindings)->second;
  bindings.request_dest = FindRequestDest(actual, line);
  // Mask in_reply_to if the harness chose the msg_id, because that depends on how long the election
  // took.
  const std::optional<cluster::Envelope> reply = cluster::ParseEnvelope(actual);
  if (reply && !bindings.request_dest.empty() &&
      !request_dests_.contains({reply->dest, reply->IntegerField("in_reply_to")})) {
    expected = RedactMessage(std::move(expected), {{{"body", "in_reply_to"}, "<any>"}});
  }
  return SubstituteInJson(std::move(expected), "", bindings);
}

std::string RoleSubstituter::FindRequestDest(const std::string& reply, size_t line) const {
  const std::optional<cluster::Envelope> message = cluster::ParseEnvelope(reply);
  if (!message) return "";
  auto requests = request_dests_.find({message->dest, message->IntegerField("in_reply_to")});
  // A request for the history checker may lack a msg_id, so also look up requests without one.
  if (requests == request_dests_.end()) {
    requests = request_dests_.find({message->dest, std::nullopt});
  }
  if (requests == request_dests_.end() || requests->second.begin()->first > line) return "";
  return std::prev(requests->second.upper_bound(line))->second;
}

Json RoleSubstituter::SubstituteInJson(Json value, std::string_view field,
                                       const RoleBindings& bindings) const {
  if (value.is_string()) {
    return Json::String(SubstituteInString(value.string_value(), field, bindings));
  }
  // A stored value is client data, so its keys, such as "leader", have no special meaning.
  const bool is_client_data = field == "value" || field == "echo";
  if (value.is_object()) {
    std::vector<Json::Member>& members = value.mutable_members();
    for (auto& [key, member] : members) {
      member = SubstituteInJson(std::move(member), is_client_data ? field : key, bindings);
    }
    // Object keys cannot be captures, so members keyed by a node name are replaced by the "..."
    // wildcard.
    const auto is_keyed_by_node = [&](const Json::Member& entry) {
      return script_.started_nodes.contains(entry.first);
    };
    if (!is_client_data && std::erase_if(members, is_keyed_by_node) > 0 &&
        value.Find("...") == nullptr) {
      members.emplace_back("...", Json::String("<any>"));
    }
  } else if (value.is_array()) {
    std::vector<Json>& items = value.mutable_items();
    int changed_count = 0;
    for (Json& item : items) {
      const Json old = std::exchange(item, SubstituteInJson(item, field, bindings));
      if (item != old) ++changed_count;
    }
    // Allow any order, because a list sorted by node name orders the roles differently after each
    // election.
    if (!is_client_data && changed_count > 1 && !IsAnyOrderList(value)) {
      items.insert(items.begin(), Json::String("<any_order>"));
    }
  }
  return value;
}

std::string RoleSubstituter::SubstituteInString(const std::string& text, std::string_view field,
                                                const RoleBindings& bindings) const {
  const bool is_leader_field = field.contains("leader");
  const bool is_node_field = is_leader_field || field == "src" || field == "served_by";
  if (IsPattern(text) || (client_strings_.contains(text) && !is_node_field)) return text;
  // If this is the node that the request was sent to, name it as the request did. It may have
  // several role captures besides its name.
  const bool is_request_dest = SubstituteCaptures(Json::String(bindings.request_dest),
                                                  bindings.node_by_role) == Json::String(text);
  if (is_request_dest && !is_leader_field) return bindings.request_dest;
  if (const auto role = bindings.role_by_node.find(text); role != bindings.role_by_node.end()) {
    return role->second;
  }
  const auto is_mentioned = [&](const std::string& node) { return HasWord(text, node); };
  return std::ranges::any_of(script_.started_nodes, is_mentioned) ? "<any>" : text;
}

}  // namespace tidemark::transcript
