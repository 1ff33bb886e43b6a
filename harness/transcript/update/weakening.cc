#include "harness/transcript/update/weakening.h"

#include <algorithm>
#include <map>
#include <variant>

#include "absl/strings/str_join.h"
#include "cluster/plain_reply.h"
#include "common/base/concat.h"
#include "common/json/excerpt.h"
#include "harness/transcript/match/member_index.h"
#include "harness/transcript/match/pairing.h"
#include "harness/transcript/update/changes.h"
#include "harness/transcript/update/stale_reads.h"

namespace tidemark::transcript {
namespace {

using json::Json;

// Adds the paths of the fields that `before` checks and `after` does not.
void AddOpenedFields(const Json& before, const Json& after, const std::string& path,
                     std::vector<std::string>* paths) {
  // These numbers say nothing about the request's outcome.
  if (IsAny(before) || path == "body.msg_id" || path == "body.in_reply_to") return;
  if (IsAny(after)) return paths->push_back(path);
  if (before.is_array() && after.is_array()) {
    if (IsInAnyOrder(after) && !IsInAnyOrder(before))
      return paths->push_back("the order of " + path);
    for (size_t i = 0; i < std::min(before.items().size(), after.items().size()); ++i)
      AddOpenedFields(before.items()[i], after.items()[i], Concat(path, "[", i, "]"), paths);
  }
  if (!before.is_object() || !after.is_object()) return;
  const MemberIndex members(after);
  // A user who names only some fields cares about each of them.
  const Json if_missing = IsOpen(before) || IsOpen(after) ? Json::String("<any>") : Json();
  for (const auto& [key, value] : before.members()) {
    const Json* const now = members.Find(key);
    AddOpenedFields(value, now == nullptr ? if_missing : *now,
                    Concat(path, path.empty() ? "" : ".", key), paths);
  }
}

// Returns the line's message without the fields that are unset, such as Go's `"served_by": ""`.
Json WithoutUnsetFields(const ScriptLine& line) {
  Json message = std::get<Expected>(line.step).json;
  for (auto& [name, field] : message.mutable_members()) {
    if (name == "body") field = cluster::NormalizeReply(field);
  }
  return message;
}

std::string HowItDemandsLess(const ChangedReply& reply) {
  constexpr size_t kMaxBytes = 200;
  if (reply.before == nullptr) return "";
  if (reply.after == nullptr)
    return "this request got no reply, so the change removes its expected line";
  const bool is_error = IsError(reply.after->text);
  if (is_error != IsError(reply.before->text)) {
    return is_error ? "the change expects an error for this request, which had to succeed before"
                    : "";
  }
  std::vector<std::string> paths;
  AddOpenedFields(WithoutUnsetFields(*reply.before), WithoutUnsetFields(*reply.after), "", &paths);
  if (paths.empty()) return "";
  return Concat("with the change, the test no longer checks ",
                json::Shortened(absl::StrJoin(paths, ", "), kMaxBytes),
                " in the reply to this request");
}

}  // namespace

std::vector<Warning> WeakenedReplies(const Script& before, const Settled& settled) {
  if (settled.text == before.bytes) return {};
  const absl::StatusOr<Script> after = ParseScript(settled.text);
  if (!after.ok()) return {};
  const std::vector<size_t> requests = RequestLines(settled.script);
  const std::map<size_t, std::string> stale =
      FindStaleReads(settled.script, settled.played.round_trips);
  std::vector<Warning> warnings;
  for (const ChangedReply& reply : ChangedReplies(before, *after)) {
    const size_t line = requests[reply.position];
    const std::string what = stale.contains(line) && reply.after != nullptr
                                 ? "the change records a stale read: " + stale.at(line)
                                 : HowItDemandsLess(reply);
    if (!what.empty()) {
      warnings.push_back(
          {settled.script.lines[line].number,
           what + ". If you do not mean that, fix the node and leave this change out"});
    }
  }
  return warnings;
}

}  // namespace tidemark::transcript
