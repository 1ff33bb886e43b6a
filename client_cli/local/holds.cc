#include "client_cli/local/holds.h"

#include <algorithm>
#include <optional>
#include <string_view>
#include <utility>

#include "cluster/envelope.h"
#include "common/json/json.h"
#include "common/json/nested_limits.h"

namespace tidemark::cli {
namespace {

json::Json* MemberOf(json::Json* object, std::string_view name) {
  if (object == nullptr || !object->is_object()) return nullptr;
  for (auto& [key, value] : object->mutable_members()) {
    if (key == name) return &value;
  }
  return nullptr;
}

// Returns the heartbeat that the leader could have sent instead; nullopt if there are no entries.
std::optional<std::string> WithoutEntries(const std::string& append_entries) {
  absl::StatusOr<json::Json> json = json::ParseJson(append_entries, json::kNestedLimits);
  json::Json* entries = json.ok() ? MemberOf(MemberOf(&*json, "body"), "entries") : nullptr;
  if (entries == nullptr || !entries->is_array() || entries->items().empty()) return std::nullopt;
  entries->mutable_items().clear();
  return json->Spaced();
}

}  // namespace

void Holds::Begin(const std::string& node, bool until_read) {
  Held& held = held_[node];
  held.until_read = until_read;
  held.asked = false;
  held.ends = Time::Never();
}

void Holds::EndAll(Time now) {
  for (auto& [node, held] : held_) held.ends = now;
}

void Holds::AskedToRead(const std::string& node) {
  const auto held = held_.find(node);
  if (held != held_.end()) held->second.asked = held->second.until_read;
}

void Holds::Answered(const std::string& node, Time now) { NoteReaction(node, now); }

// The time counts from when the node is seen to work on the read. If it counted from the request, a
// node on a busy machine could get the read and the entries at once, and would not wait.
void Holds::NoteReaction(const std::string& node, Time now) {
  const auto held = held_.find(node);
  if (held == held_.end() || !held->second.asked) return;
  held->second.ends = std::min(held->second.ends, now + kAfterRead);
}

bool Holds::Admit(Message* message, Time now) {
  if (held_.empty()) return true;
  const std::optional<cluster::Envelope> envelope = cluster::ParseEnvelope(message->line);
  if (!envelope) return true;
  const std::string_view type = envelope->type();
  if (type == "catch_up" || type == "forward_read" || type == "read_index_request") {
    NoteReaction(message->from, now);
  }
  const auto found = held_.find(message->to);
  if (found == held_.end()) return true;
  Held& held = found->second;
  if (type == "install_snapshot") return false;  // the leader repeats it
  // With these the node would give up waiting before the entries come.
  if (held.ends != Time::Never() && (type == "catch_up_reply" || type == "read_served")) {
    held.answers.push_back(*message);
    return false;
  }
  if (type != "append_entries") return true;
  if (std::optional<std::string> heartbeat = WithoutEntries(message->line)) {
    held.entries[envelope->Integer("prev_index").value_or(0)] = *message;
    message->line = *std::move(heartbeat);
  }
  return true;
}

Time Holds::NextDue() const {
  Time next = later_.empty() ? Time::Never() : later_.begin()->first;
  for (const auto& [node, held] : held_) next = std::min(next, held.ends);
  return next;
}

std::vector<Holds::Message> Holds::TakeDue(Time now) {
  std::vector<Message> due;
  for (auto at = held_.begin(); at != held_.end();) {
    Held& held = at->second;
    if (held.ends > now) {
      ++at;
      continue;
    }
    for (auto& [index, message] : held.entries) due.push_back(std::move(message));
    for (Message& answer : held.answers) later_.emplace(now + kAfterRead, std::move(answer));
    at = held_.erase(at);
  }
  while (!later_.empty() && later_.begin()->first <= now) {
    due.push_back(std::move(later_.extract(later_.begin()).mapped()));
  }
  return due;
}

}  // namespace tidemark::cli
