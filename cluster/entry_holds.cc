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
constexpr size_t kMaxThirdPartyMessages = 1'000;

}  // namespace

void EntryHolds::BeginHold(const std::string& node, bool until_read) {
  NodeHold& hold = holds_by_node_[node];
  hold.until_read = until_read;
  hold.has_seen_read = hold.is_read_pending = false;
  reply_release_times_.erase(node);
  hold.ends_at = Time::Never();
  bypass_detector_.OnHoldBegun(node);
}

void EntryHolds::EndAllHolds() {
  reply_release_times_.clear();
  for (auto& [node, hold] : std::exchange(holds_by_node_, {})) {
    Release(&hold, Time{0}, Time{0});
    bypass_detector_.OnHoldEnded(node);
  }
}

bool EntryHolds::WithholdsMessagesUntilRead(const std::string& node) const {
  const auto hold = holds_by_node_.find(node);
  return hold != holds_by_node_.end() && hold->second.until_read && !hold->second.has_seen_read &&
         !hold->second.third_party_messages.empty();
}

void EntryHolds::Release(NodeHold* hold, Time entries_at, Time replies_at) {
  for (auto& [index, message] : hold->entry_messages) {
    scheduled_messages_.emplace(entries_at, std::move(message));
  }
  for (Message& message : hold->third_party_messages) {
    scheduled_messages_.emplace(entries_at, std::move(message));
  }
  for (Message& reply : hold->leader_replies) {
    scheduled_messages_.emplace(replies_at, std::move(reply));
  }
}

void EntryHolds::OnClientRequest(const std::string& node, std::string_view line, Time now,
                                 bool in_real_time) {
  bypass_detector_.OnClientRequest(line);
  const auto hold = holds_by_node_.find(node);
  if (hold == holds_by_node_.end() || !hold->second.until_read) return;
  const std::optional<Envelope> request = ParseEnvelope(line);
  if (!request || (request->type() != "ryw_read" && request->type() != "read")) return;
  hold->second.has_seen_read = true;
  hold->second.is_read_pending = in_real_time;
  // Start the timer that releases the entries right away, because a third-party node program may
  // wait for them silently.
  if (!hold->second.third_party_messages.empty()) StartReleaseTimer(node, now);
}

void EntryHolds::OnClientReply(const std::string& node, Time now) {
  reply_release_times_.erase(node);
  if (const auto hold = holds_by_node_.find(node); hold != holds_by_node_.end()) {
    hold->second.is_read_pending = false;
  }
  StartReleaseTimer(node, now);
}

// Starts the timer that releases the withheld entries, once the node is seen working on a client's
// read. With an earlier start, a slow node could get the read and the entries together, and would
// not appear to lag.
void EntryHolds::StartReleaseTimer(const std::string& node, Time now) {
  const auto hold = holds_by_node_.find(node);
  if (hold == holds_by_node_.end() || !hold->second.has_seen_read) return;
  hold->second.ends_at = std::min(hold->second.ends_at, now + kReleaseDelayAfterRead);
}

// Detects that a node whose entries are withheld has started an election. Once the node misses its
// leader's heartbeats, any message that it sends to a third node counts as a vote request.
void EntryHolds::DetectElection(const Message& message) {
  const auto hold_it = holds_by_node_.find(message.from);
  if (hold_it == holds_by_node_.end() || message.to == message.from) return;
  NodeHold& hold = hold_it->second;
  if (hold.blocked_leader.empty() || message.to == hold.blocked_leader) return;
  if (!std::exchange(hold.is_cut_off, true)) cut_off_nodes_.push_back(message.from);
}

bool EntryHolds::FilterMessage(Message* message, Time now) {
  if (!Affects(message->from) && !Affects(message->to)) return true;
  const std::optional<Envelope> envelope = ParseEnvelope(message->line);
  if (!envelope) return true;
  DetectElection(*message);
  const std::string_view type = envelope->type();
  if (type == "catch_up" || type == "forward_read" || type == "read_index_request") {
    StartReleaseTimer(message->from, now);
  }
  if (const auto release_time = reply_release_times_.find(message->to);
      type == "read_served" && release_time != reply_release_times_.end() &&
      now < release_time->second) {
    scheduled_messages_.emplace(release_time->second, *message);
    return false;
  }
  const auto hold_it = holds_by_node_.find(message->to);
  if (hold_it == holds_by_node_.end()) return true;
  NodeHold& hold = hold_it->second;
  if (type == "install_snapshot") {  // drop the snapshot; the leader will resend it
    ++withheld_counts_[message->to];
    return false;
  }
  // Also withhold the leader's replies about the read. Otherwise the node would stop waiting before
  // the entries arrive.
  if (hold.ends_at != Time::Never() && (type == "catch_up_reply" || type == "read_served")) {
    hold.leader_replies.push_back(*message);
    return false;
  }
  absl::StatusOr<json::Json> json = json::ParseJson(message->line, json::kNestedLimits);
  json::Json* const body = json.ok() ? MutableMember(&*json, "body") : nullptr;
  json::Json* const entries = MutableMember(body, "entries");
  if (entries == nullptr || !entries->is_array() || entries->items().empty()) {
    if (message->from == hold.blocked_leader) hold.blocked_leader.clear();
    return true;
  }
  ++withheld_counts_[message->to];
  const bool is_tidemark_message = type == "append_entries" && body->Find("incarnation") != nullptr;
  if (!is_tidemark_message) {
    std::string entries_text = entries->ToMessageText();
    if (entries_text == hold.last_entries) hold.blocked_leader = message->from;
    hold.last_entries = std::move(entries_text);
    if (hold.third_party_messages.size() < kMaxThirdPartyMessages) {
      hold.third_party_messages.push_back(*message);
    }
    StartReleaseTimer(message->to, now);  // the read may have come before these entries
    return false;
  }
  hold.entry_messages[envelope->IntegerField("prev_index").value_or(0)] = *message;
  entries->mutable_items().clear();
  message->line = json->ToMessageText();
  return true;
}

Time EntryHolds::NextDeadline() const {
  Time deadline = scheduled_messages_.empty() ? Time::Never() : scheduled_messages_.begin()->first;
  for (const auto& [node, hold] : holds_by_node_) deadline = std::min(deadline, hold.ends_at);
  return deadline;
}

std::optional<EntryHolds::Message> EntryHolds::TakeDue(Time now) {
  for (auto hold_it = holds_by_node_.begin(); hold_it != holds_by_node_.end();) {
    NodeHold& hold = hold_it->second;
    if (hold.ends_at > now) {
      ++hold_it;
      continue;
    }
    Release(&hold, now, now + kReleaseDelayAfterRead);
    if (hold.is_read_pending) reply_release_times_[hold_it->first] = now + kReleaseDelayAfterRead;
    bypass_detector_.OnHoldEnded(hold_it->first);
    hold_it = holds_by_node_.erase(hold_it);
  }
  if (scheduled_messages_.empty() || scheduled_messages_.begin()->first > now) return std::nullopt;
  return std::move(scheduled_messages_.extract(scheduled_messages_.begin()).mapped());
}

}  // namespace tidemark::cluster
