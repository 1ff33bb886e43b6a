#include "client_cli/commands/faults.h"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "client_cli/output/render.h"
#include "client_cli/shell/node_status.h"
#include "common/base/concat.h"
#include "common/base/status_text.h"
#include "common/base/time.h"

namespace tidemark::cli {
namespace {

// Returns a warning if the `hold` command targets the leader or blocks all writes; otherwise empty.
std::string RemarkOnHold(size_t endpoint, const NodeFinder& finder, const ClusterControl& cluster) {
  const std::optional<MemberViews> views = finder.AskForViews({endpoint});
  if (!views || views->empty()) return "";
  const protocol::MembersOk& view = views->at(endpoint);
  if (view.leader == cluster.nodes()[endpoint]) {
    return Concat(view.leader,
                  " leads, so the hold has no effect unless it steps down: try `hold follower`");
  }
  size_t voters = 0;
  size_t storing = 0;
  for (const protocol::MemberState& member : view.members) {
    if (member.role != MemberRole::kVoter) continue;
    ++voters;
    const bool is_held = member.node != view.leader && cluster.IsHeld(member.node);
    if (!is_held && cluster.Runs(member.node)) ++storing;
  }
  if (view.leader.empty() || voters == 0 || 2 * storing > voters) return "";
  return "no majority gets entries now, so writes must wait";
}

}  // namespace

void RunKill(const Kill& kill, const NodeKind& kind, const NodeFinder& finder, Sender* sender,
             ClusterControl* cluster, Printer* out) {
  const std::optional<size_t> endpoint = finder.FindByNameOrRole(kill.node);
  if (!endpoint) return;
  const std::string node = sender->nodes()[*endpoint];
  UpdateVoters(kind, sender->caller(), cluster);
  const absl::StatusOr<std::string> killed = cluster->Kill(node);
  if (!killed.ok()) return out->Fail("not_running", killed.status());
  const std::string text = Concat("killed ", node, sender->MoveOn(), *killed);
  out->Print(text, {TypeMember("kill_ok"), TextMember("node", node),
                    TextMember("using", sender->in_use())});
}

void RunRestart(const Restart& restart, const NodeKind& kind, const NodeFinder& finder,
                Sender* sender, ClusterControl* cluster, Printer* out) {
  const std::optional<size_t> endpoint = finder.FindByNameOrRole(restart.node);
  if (!endpoint) return;
  const std::string node = sender->nodes()[*endpoint];
  // Reject "leader" or "follower" as the target while a node is down. After `kill follower`,
  // `restart follower` would pick a different node.
  const bool is_role = node != restart.node;
  for (const std::string& other : sender->nodes()) {
    if (!is_role || cluster->Runs(other)) continue;
    return out->Fail("not_possible", Concat(other, " is not running, and \"", restart.node,
                                            "\" now means ", node, ": name the node to restart"));
  }
  UpdateVoters(kind, sender->caller(), cluster);
  const absl::StatusOr<std::string> restarted = cluster->Restart(node, restart.wipe);
  if (!restarted.ok()) {
    const std::string text = Concat(MessageOf(restarted.status()), sender->MoveOn());
    return out->Fail("cannot_start", absl::Status(restarted.status().code(), text));
  }
  const std::string text = Concat("restarted ", node, *restarted, sender->MoveOn());
  out->Print(text, {TypeMember("restart_ok"),
                    TextMember("node", node),
                    {"wiped", json::Json::Bool(restart.wipe)},
                    TextMember("using", sender->in_use())});
}

void RunPartition(const Partition& partition, const NodeFinder& finder, ClusterControl* cluster,
                  Printer* out) {
  std::vector<std::vector<std::string>> groups = partition.groups;
  std::set<std::string> named;
  std::vector<std::string*> roles;
  for (auto& group : groups) {
    for (std::string& word : group) {
      if (finder.IsRole(word)) {
        roles.push_back(&word);
      } else if (finder.Find(word)) {
        named.insert(word);
      } else {
        return;
      }
    }
  }
  for (std::string* const role : roles) {
    const std::optional<size_t> endpoint = finder.FindByRole(*role, named);
    if (!endpoint) return;
    const std::string& node = cluster->nodes()[*endpoint];
    if (!named.insert(node).second) {
      return out->Fail("not_possible", Concat(node, " is named twice, because it is the ", *role));
    }
    *role = node;
  }
  if (const absl::Status done = cluster->Partition(groups); !done.ok()) {
    return out->Fail("not_possible", done);
  }
  out->Print(Concat("partition: ", cluster->partition()),
             {TypeMember("partition_ok"), {"groups", ToJson(groups)}});
}

void RunLag(const Lag& lag, const NodeFinder& finder, ClusterControl* cluster, Printer* out) {
  const std::optional<size_t> endpoint = finder.FindByNameOrRole(lag.node);
  if (!endpoint) return;
  const std::string node = cluster->nodes()[*endpoint];
  const absl::Status done = cluster->Lag(node, Duration::Millis(static_cast<int64_t>(lag.ms)));
  if (!done.ok()) return out->Fail("not_possible", done);
  out->Print(Concat("messages to and from ", node, " are ",
                    lag.ms == 0 ? "on time" : Concat(lag.ms, " ms late until `heal`")),
             {TypeMember("lag_ok"), TextMember("node", node), {"ms", json::Json::Number(lag.ms)}});
}

void RunHold(const Hold& hold, const NodeKind& kind, const NodeFinder& finder,
             ClusterControl* cluster, Printer* out) {
  const std::optional<size_t> endpoint = finder.FindByNameOrRole(hold.node);
  if (!endpoint) return;
  const std::string node = cluster->nodes()[*endpoint];
  const absl::Status done = cluster->Hold(node, hold.until_read);
  if (!done.ok()) return out->Fail("not_possible", done);
  const bool remarks = out->format() == OutputFormat::kText && !kind.is_plain();
  const std::string remark = remarks ? RemarkOnHold(*endpoint, finder, *cluster) : "";
  const bool leads = remark.starts_with(node + " leads");
  out->Print(leads ? remark
                   : Concat(node, " gets no entries until ",
                            hold.until_read ? "shortly after it is asked for a read" : "`heal`"),
             {TypeMember("hold_ok"),
              TextMember("node", node),
              {"until_read", json::Json::Bool(hold.until_read)}});
  if (!leads && !remark.empty()) {
    out->Hint(Concat(out->Where(), "note: ", remark));
  }
}

void RunHeal(ClusterControl* cluster, Printer* out) {
  if (const absl::Status done = cluster->Heal(); !done.ok()) return out->Fail("not_possible", done);
  out->Print("healed", {TypeMember("heal_ok")});
}

}  // namespace tidemark::cli
