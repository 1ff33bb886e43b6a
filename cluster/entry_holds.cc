#include "cluster/entry_holds.h"

#include <algorithm>
#include <optional>
#include <string_view>
#include <utility>

#include "cluster/envelope.h"
#include "cluster/json_members.h"
#include "common/json/json.h"
#include "common/json/nested_limits.h"

namespace tidemark::cluster {
namespace {

// The maximum number of messages from third-party node programs that are withheld per node. Further
// messages are dropped.
constexpr size_t kMaxWholeMessages = 1'000;

}  // namespace

void EntryHolds::Begin(const std::string& node, bool until_read) {
  Held& held = held_[node];
  held.until_read = until_read;
  held.asked = held.read_is_open = false;
  answers_at_.erase(node);
  held.ends = Time::Never();
  bypasses_.Begin(node);
}

void EntryHolds::EndAll() {
  answers_at_.clear();
  for (auto& [node, held] : std::exchange(held_, {})) {
    Release(&held, Time{0}, Time{0});
    bypasses_.End(node);
  }
}

bool EntryHolds::KeepsMessagesUntilRead(const std::string& node) const {
  const auto held = held_.find(node);
  return held != held_.end() && held->second.until_read && !held->second.asked &&
         !held->second.whole.empty();
}

void EntryHolds::Release(Held* held, Time entries_at, Time answers_at) {
  for (auto& [index, message] : held->entries) later_.emplace(entries_at, std::move(message));
  for (Message& message : held->whole) later_.emplace(entries_at, std::move(message));
  for (Message& answer : held->answers) later_.emplace(answers_at, std::move(answer));
}

void EntryHolds::Asked(const std::string& node, std::string_view line, Time now,
                       bool in_real_time) {
  bypasses_.OnRequest(line);
  const auto held = held_.find(node);
  if (held == held_.end() || !held->second.until_read) return;
  const std::optional<Envelope> request = ParseEnvelope(line);
  if (!request || (request->type() != "ryw_read" && request->type() != "read")) return;
  held->second.asked = true;
  held->second.read_is_open = in_real_time;
  // Start the timer that releases the entries right away, because a third-party node program may
  // wait for them silently.
  if (!held->second.whole.empty()) NoteReaction(node, now);
}

void EntryHolds::Answered(const std::string& node, Time now) {
  answers_at_.erase(node);
  if (const auto held = held_.find(node); held != held_.end()) held->second.read_is_open = false;
  NoteReaction(node, now);
}

// Starts the timer that releases the withheld entries, once the node is seen working on a client's
// read. With an earlier start, a slow node could get the read and the entries together, and would
// not appear to lag.
void EntryHolds::NoteReaction(const std::string& node, Time now) {
  const auto held = held_.find(node);
  if (held == held_.end() || !held->second.asked) return;
  held->second.ends = std::min(held->second.ends, now + kAfterRead);
}

// Detects that a node whose entries are withheld has started an election. Once the node misses its
// leader's heartbeats, any message that it sends to a third node counts as a vote request.
void EntryHolds::NoteElection(const Message& message) {
  const auto found = held_.find(message.from);
  if (found == held_.end() || message.to == message.from) return;
  Held& held = found->second;
  if (held.unheard_leader.empty() || message.to == held.unheard_leader) return;
  if (!std::exchange(held.is_cut_off, true)) cut_off_.push_back(message.from);
}

bool EntryHolds::Admit(Message* message, Time now) {
  if (!Affects(message->from) && !Affects(message->to)) return true;
  const std::optional<Envelope> envelope = ParseEnvelope(message->line);
  if (!envelope) return true;
  NoteElection(*message);
  const std::string_view type = envelope->type();
  if (type == "catch_up" || type == "forward_read" || type == "read_index_request") {
    NoteReaction(message->from, now);
  }
  if (const auto due = answers_at_.find(message->to);
      type == "read_served" && due != answers_at_.end() && now < due->second) {
    later_.emplace(due->second, *message);
    return false;
  }
  const auto found = held_.find(message->to);
  if (found == held_.end()) return true;
  Held& held = found->second;
  if (type == "install_snapshot") {  // drop the snapshot; the leader will resend it
    ++kept_[message->to];
    return false;
  }
  // Also withhold the leader's replies about the read. Otherwise the node would stop waiting before
  // the entries arrive.
  if (held.ends != Time::Never() && (type == "catch_up_reply" || type == "read_served")) {
    held.answers.push_back(*message);
    return false;
  }
  absl::StatusOr<json::Json> json = json::ParseJson(message->line, json::kNestedLimits);
  json::Json* const body = json.ok() ? MutableMember(&*json, "body") : nullptr;
  json::Json* const entries = MutableMember(body, "entries");
  if (entries == nullptr || !entries->is_array() || entries->items().empty()) {
    if (message->from == held.unheard_leader) held.unheard_leader.clear();
    return true;
  }
  ++kept_[message->to];
  const bool is_of_tidemark = type == "append_entries" && body->Find("incarnation") != nullptr;
  if (!is_of_tidemark) {
    std::string text = entries->Spaced();
    if (text == held.last_entries) held.unheard_leader = message->from;
    held.last_entries = std::move(text);
    if (held.whole.size() < kMaxWholeMessages) held.whole.push_back(*message);
    NoteReaction(message->to, now);  // the read may have come before these entries
    return false;
  }
  held.entries[envelope->Integer("prev_index").value_or(0)] = *message;
  entries->mutable_items().clear();
  message->line = json->Spaced();
  return true;
}

Time EntryHolds::NextDue() const {
  Time next = later_.empty() ? Time::Never() : later_.begin()->first;
  for (const auto& [node, held] : held_) next = std::min(next, held.ends);
  return next;
}

std::optional<EntryHolds::Message> EntryHolds::TakeDue(Time now) {
  for (auto at = held_.begin(); at != held_.end();) {
    Held& held = at->second;
    if (held.ends > now) {
      ++at;
      continue;
    }
    Release(&held, now, now + kAfterRead);
    if (held.read_is_open) answers_at_[at->first] = now + kAfterRead;
    bypasses_.End(at->first);
    at = held_.erase(at);
  }
  if (later_.empty() || later_.begin()->first > now) return std::nullopt;
  return std::move(later_.extract(later_.begin()).mapped());
}

}  // namespace tidemark::cluster
