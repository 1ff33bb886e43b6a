#include "cluster/hold_bypass_detector.h"

#include <optional>

#include "cluster/envelope.h"
#include "cluster/third_party_reply.h"
#include "common/json/nested_limits.h"

namespace tidemark::cluster {
namespace {

bool ServesValueItself(const std::string& node, const Envelope& reply) {
  if (reply.type() != "ryw_read_ok") return false;
  absl::StatusOr<json::Json> parsed = json::ParseJson(reply.body, json::kNestedLimits);
  if (!parsed.ok()) return false;
  const json::Json body = NormalizeReply(*std::move(parsed));
  const json::Json* const server = body.Find("served_by");
  return HasValue(body) && (server == nullptr || *server == json::Json::String(node));
}

}  // namespace

void HoldBypassDetector::OnClientRequest(std::string_view line) {
  if (has_seen_entries_ || progress_by_node_.empty()) return;
  const std::optional<Envelope> request = ParseEnvelope(line);
  if (!request || request->type() != "write") return;
  for (auto& [node, progress] : progress_by_node_) progress = {.has_write = true};
}

void HoldBypassDetector::OnPeerMessage(const std::string& from, const std::string& to,
                                       std::string_view line) {
  if (has_seen_entries_) return;
  if (line.contains(R"("entries")")) {
    const std::optional<Envelope> message = ParseEnvelope(line);
    has_seen_entries_ = message && message->HasItems("entries");
  }
  for (auto& [node, progress] : progress_by_node_) {
    progress.sender_was_answered |= progress.senders.contains(to);
    if (progress.has_write && to == node) progress.senders.insert(from);
  }
}

void HoldBypassDetector::OnClientReply(const std::string& from, std::string_view line) {
  if (has_seen_entries_ || progress_by_node_.empty()) return;
  const std::optional<Envelope> reply = ParseEnvelope(line);
  if (!reply) return;
  for (auto next = progress_by_node_.begin(); next != progress_by_node_.end();) {
    const auto hold = next++;
    const auto& [node, progress] = *hold;
    const bool is_bypassed =
        reply->type() == "write_ok"
            ? progress.sender_was_answered
            : from == node && !progress.senders.empty() && ServesValueItself(node, *reply);
    if (!is_bypassed) continue;
    ++bypass_counts_by_node_[node];
    newly_bypassed_nodes_.push_back(node);
    progress_by_node_.erase(hold);
  }
}

}  // namespace tidemark::cluster
