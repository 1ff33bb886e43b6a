#include "harness/report/groups.h"

#include <algorithm>
#include <initializer_list>
#include <map>
#include <string>
#include <string_view>
#include <utility>

#include "common/base/concat.h"
#include "common/json/json.h"
#include "common/json/nested_limits.h"
#include "harness/report/message_summary.h"

namespace tidemark::report {
namespace {

bool IsOneOf(std::string_view type, std::initializer_list<std::string_view> types) {
  return std::ranges::contains(types, type);
}

EventGroup GroupOfType(std::string_view type) {
  if (type.starts_with("heartbeat") ||
      IsOneOf(type, {"leader_ping", "leader_pong", "state_hash", "ping", "ping_ok", "pong"})) {
    return EventGroup::kHeartbeats;
  }
  if (type.starts_with("append_entries") || type.starts_with("install_snapshot") ||
      IsOneOf(type, {"append_reply", "commit_notice", "rollback"})) {
    return EventGroup::kReplication;
  }
  if (type.starts_with("request_vote") ||
      IsOneOf(type,
              {"vote", "bootstrap_wanted", "request_bootstrap", "timeout_now", "newer_term"})) {
    return EventGroup::kElections;
  }
  const bool is_forwarded =
      IsOneOf(type, {"forward_write", "outcome", "no_room", "read_index_request",
                     "read_index_reply", "forward_read", "read_served", "read_refused", "catch_up",
                     "catch_up_reply", "forward_transfer", "transfer_refused", "not_leader"});
  return is_forwarded ? EventGroup::kForwarded : EventGroup::kOther;
}

// Returns whether an append_entries body has no entries. Searching for "[]" first avoids most
// parsing, but is not enough, because a user's value may contain "[]" too.
bool HasNoEntries(const std::string& append_body) {
  if (!append_body.contains("[]")) return false;
  const absl::StatusOr<json::Json> body = json::ParseJson(append_body, json::kNestedLimits);
  return body.ok() && body->is_object() && FieldText(*body, "entries") == "[]";
}

// Detects heartbeats: append_entries without entries, and replies that report no new progress.
class HeartbeatDetector {
 public:
  bool DetectHeartbeat(const Event& message) {
    if (message.kind == "append_entries") return DetectHeartbeatAppend(message);
    return message.kind.starts_with("append_") && DetectHeartbeatReply(message);
  }

 private:
  struct FollowerState {
    bool got_heartbeat = false;  // the last append delivered had no entries
    std::string progress;        // the term and match_index last reported
  };

  bool DetectHeartbeatAppend(const Event& append) {
    const bool is_empty = HasNoEntries(append.text);
    if (!append.is_lost) followers_[{append.from, append.to}].got_heartbeat = is_empty;
    return is_empty;
  }

  bool DetectHeartbeatReply(const Event& reply) {
    FollowerState& follower = followers_[{reply.to, reply.from}];
    const absl::StatusOr<json::Json> body = json::ParseJson(reply.text, json::kNestedLimits);
    if (!body.ok() || !body->is_object()) return follower.got_heartbeat;
    if (body->Find("conflict") != nullptr || FieldText(*body, "success") == "false") return false;
    if (body->Find("match_index") == nullptr) return follower.got_heartbeat;
    std::string progress = Concat(FieldText(*body, "term"), " ", FieldText(*body, "match_index"));
    const bool is_unchanged = progress == follower.progress;
    if (!reply.is_lost) follower.progress = std::move(progress);
    return is_unchanged;
  }

  std::map<std::pair<int64_t, int64_t>, FollowerState> followers_;  // by leader and follower
};

}  // namespace

std::vector<EventGroup> GroupsOf(const Run& run) {
  const auto is_node = [&run](int64_t lane) {
    return lane != kNone && run.lanes[static_cast<size_t>(lane)].is_node;
  };
  HeartbeatDetector detector;
  std::vector<EventGroup> groups;
  groups.reserve(run.events.size());
  for (const Event& event : run.events) {
    if (event.from == event.to) {
      groups.push_back(EventGroup::kAnnotations);
    } else if (!is_node(event.from) || !is_node(event.to)) {
      groups.push_back(EventGroup::kClients);
    } else {
      groups.push_back(detector.DetectHeartbeat(event) ? EventGroup::kHeartbeats
                                                       : GroupOfType(event.kind));
    }
  }
  return groups;
}

}  // namespace tidemark::report
