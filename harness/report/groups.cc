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
  return std::find(types.begin(), types.end(), type) != types.end();
}

Group GroupOfType(std::string_view type) {
  if (type.starts_with("heartbeat") ||
      IsOneOf(type, {"leader_ping", "leader_pong", "state_hash", "ping", "ping_ok", "pong"})) {
    return Group::kHeartbeats;
  }
  if (type.starts_with("append_entries") || type.starts_with("install_snapshot") ||
      IsOneOf(type, {"append_reply", "commit_notice", "rollback"})) {
    return Group::kReplication;
  }
  if (type.starts_with("request_vote") ||
      IsOneOf(type,
              {"vote", "bootstrap_wanted", "request_bootstrap", "timeout_now", "newer_term"})) {
    return Group::kElections;
  }
  const bool forwarded =
      IsOneOf(type, {"forward_write", "outcome", "no_room", "read_index_request",
                     "read_index_reply", "forward_read", "read_served", "read_refused", "catch_up",
                     "catch_up_reply", "forward_transfer", "transfer_refused", "not_leader"});
  return forwarded ? Group::kForwarded : Group::kOther;
}

// Returns whether an append_entries body has no entries. Searching for "[]" first avoids most
// parsing, but is not enough, because a user's value may contain "[]" too.
bool HasNoEntries(const std::string& append) {
  if (append.find("[]") == std::string::npos) return false;
  const absl::StatusOr<json::Json> body = json::ParseJson(append, json::kNestedLimits);
  return body.ok() && body->is_object() && TextAt(*body, "entries") == "[]";
}

// Detects heartbeats: append_entries without entries, and replies that report no new progress.
class Heartbeats {
 public:
  bool Take(const Event& message) {
    if (message.kind == "append_entries") return TakeAppend(message);
    return message.kind.starts_with("append_") && TakeReply(message);
  }

 private:
  struct Follower {
    bool got_heartbeat = false;  // the last append delivered had no entries
    std::string progress;        // the term and match_index last reported
  };

  bool TakeAppend(const Event& append) {
    const bool empty = HasNoEntries(append.text);
    if (!append.lost) followers_[{append.from, append.to}].got_heartbeat = empty;
    return empty;
  }

  bool TakeReply(const Event& reply) {
    Follower& follower = followers_[{reply.to, reply.from}];
    const absl::StatusOr<json::Json> body = json::ParseJson(reply.text, json::kNestedLimits);
    if (!body.ok() || !body->is_object()) return follower.got_heartbeat;
    if (body->Find("conflict") != nullptr || TextAt(*body, "success") == "false") return false;
    if (body->Find("match_index") == nullptr) return follower.got_heartbeat;
    std::string progress = Concat(TextAt(*body, "term"), " ", TextAt(*body, "match_index"));
    const bool same = progress == follower.progress;
    if (!reply.lost) follower.progress = std::move(progress);
    return same;
  }

  std::map<std::pair<int64_t, int64_t>, Follower> followers_;  // by leader and follower
};

}  // namespace

std::vector<Group> GroupsOf(const Run& run) {
  const auto is_node = [&run](int64_t lane) {
    return lane != kNone && run.lanes[static_cast<size_t>(lane)].is_node;
  };
  Heartbeats heartbeats;
  std::vector<Group> groups;
  groups.reserve(run.events.size());
  for (const Event& event : run.events) {
    if (event.from == event.to) {
      groups.push_back(Group::kWords);
    } else if (!is_node(event.from) || !is_node(event.to)) {
      groups.push_back(Group::kClients);
    } else {
      groups.push_back(heartbeats.Take(event) ? Group::kHeartbeats : GroupOfType(event.kind));
    }
  }
  return groups;
}

}  // namespace tidemark::report
