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
  const auto is_in_word = [text](size_t at) {
    return at < text.size() && (absl::ascii_isalnum(text[at]) || text[at] == '_');
  };
  for (size_t at = text.find(word); at != text.npos; at = text.find(word, at + 1)) {
    if ((at == 0 || !is_in_word(at - 1)) && !is_in_word(at + word.size())) return true;
  }
  return false;
}

}  // namespace

RoleWriter::RoleWriter(const Script& script, const KnownCaptures& captures) : script_(script) {
  Scope scope;
  for (const auto& [line, bound] : captures) {
    if (!std::holds_alternative<Roles>(script.lines[line].step)) continue;
    for (const auto& [name, node] : bound) {
      const std::string role = "$" + name;
      std::erase_if(scope.roles, [&](const auto& old) { return old.second == role; });
      scope.roles[node.string_value()] = role;
      scope.nodes[name] = node;
    }
    scopes_[line] = scope;
  }
  if (scopes_.empty()) return;
  for (size_t i = 0; i < script.lines.size(); ++i) {
    if (std::holds_alternative<Expected>(script.lines[i].step)) continue;
    const std::optional<cluster::Envelope> request = cluster::ParseEnvelope(script.lines[i].text);
    if (!request) continue;
    asked_[{request->src, request->Integer("msg_id")}][i] = request->dest;
    if (request->type() == "init") continue;
    ForEachString(ParseLines({request->body})[0],
                  [this](const std::string& text) { data_.insert(text); });
  }
}

Json RoleWriter::Apply(Json expected, const std::string& actual, size_t line) const {
  const auto next = scopes_.upper_bound(line);
  if (next == scopes_.begin()) return expected;
  Scope scope = std::prev(next)->second;
  scope.asked = AskedFor(actual, line);
  // Mask in_reply_to if the harness chose the msg_id, because that depends on how long the election
  // took.
  const std::optional<cluster::Envelope> reply = cluster::ParseEnvelope(actual);
  if (reply && !scope.asked.empty() &&
      !asked_.contains({reply->dest, reply->Integer("in_reply_to")})) {
    expected = Redacted(std::move(expected), {{{"body", "in_reply_to"}, "<any>"}});
  }
  return WithRoles(std::move(expected), "", scope);
}

std::string RoleWriter::AskedFor(const std::string& reply, size_t line) const {
  const std::optional<cluster::Envelope> message = cluster::ParseEnvelope(reply);
  if (!message) return "";
  auto requests = asked_.find({message->dest, message->Integer("in_reply_to")});
  // A request for the history checker may lack a msg_id, so also look up requests without one.
  if (requests == asked_.end()) requests = asked_.find({message->dest, std::nullopt});
  if (requests == asked_.end() || requests->second.begin()->first > line) return "";
  return std::prev(requests->second.upper_bound(line))->second;
}

Json RoleWriter::WithRoles(Json value, std::string_view field, const Scope& scope) const {
  if (value.is_string()) return Json::String(TextWithRole(value.string_value(), field, scope));
  // A stored value is client data, so its keys, such as "leader", have no special meaning.
  const bool is_stored = field == "value" || field == "echo";
  if (value.is_object()) {
    std::vector<Json::Member>& members = value.mutable_members();
    for (auto& [key, member] : members)
      member = WithRoles(std::move(member), is_stored ? field : key, scope);
    // Object keys cannot be captures, so members keyed by a node name are replaced by the "..."
    // wildcard.
    const auto is_of_node = [&](const Json::Member& one) {
      return script_.run.contains(one.first);
    };
    if (!is_stored && std::erase_if(members, is_of_node) > 0 && value.Find("...") == nullptr)
      members.emplace_back("...", Json::String("<any>"));
  } else if (value.is_array()) {
    std::vector<Json>& items = value.mutable_items();
    int changed = 0;
    for (Json& item : items) {
      const Json old = std::exchange(item, WithRoles(item, field, scope));
      if (item != old) ++changed;
    }
    // Allow any order, because a list sorted by node name orders the roles differently after each
    // election.
    if (!is_stored && changed > 1 && !IsInAnyOrder(value))
      items.insert(items.begin(), Json::String("<any_order>"));
  }
  return value;
}

std::string RoleWriter::TextWithRole(const std::string& text, std::string_view field,
                                     const Scope& scope) const {
  const bool names_leader = field.find("leader") != field.npos;
  const bool names_node = names_leader || field == "src" || field == "served_by";
  if (IsPattern(text) || (data_.contains(text) && !names_node)) return text;
  // If this is the node that the request was sent to, name it as the request did. It may have
  // several role captures besides its name.
  const bool is_asked = WithValues(Json::String(scope.asked), scope.nodes) == Json::String(text);
  if (is_asked && !names_leader) return scope.asked;
  if (const auto role = scope.roles.find(text); role != scope.roles.end()) return role->second;
  const auto is_named = [&](const std::string& node) { return HasWord(text, node); };
  return std::ranges::any_of(script_.run, is_named) ? "<any>" : text;
}

}  // namespace tidemark::transcript
