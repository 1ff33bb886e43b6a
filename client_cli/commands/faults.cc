#include "client_cli/commands/faults.h"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "client_cli/calls/node_status.h"
#include "client_cli/output/render.h"
#include "common/base/concat.h"
#include "common/base/status_text.h"
#include "common/base/time.h"

namespace tidemark::cli {
namespace {

// Returns a warning if the `hold` command targets the leader or blocks all writes; otherwise empty.
std::string WarningForHold(size_t endpoint, const NodeFinder& finder,
                           const ClusterControl& cluster) {
  const std::optional<MemberViews> views = finder.FetchMemberViews({endpoint});
  if (!views || views->empty()) return "";
  const protocol::MembersOk& view = views->at(endpoint);
  if (view.leader == cluster.node_names()[endpoint]) {
    return Concat(view.leader,
                  " leads, so the hold has no effect unless it steps down: try `hold follower`");
  }
  size_t voter_count = 0;
  size_t receiving_voter_count = 0;
  for (const protocol::MemberState& member : view.members) {
    if (member.role != MemberRole::kVoter) continue;
    ++voter_count;
    const bool is_held = member.node != view.leader && cluster.AreEntriesWithheld(member.node);
    if (!is_held && cluster.IsRunning(member.node)) ++receiving_voter_count;
  }
  if (view.leader.empty() || voter_count == 0 || 2 * receiving_voter_count > voter_count) return "";
  return "no majority gets entries now, so writes must wait";
}

}  // namespace

void RunKill(const Kill& kill, const NodeImplementation& node_implementation,
             const NodeFinder& finder, Sender* sender, ClusterControl* cluster, Printer* out) {
  const std::optional<size_t> endpoint = finder.FindByNameOrRole(kill.node);
  if (!endpoint) return;
  const std::string node = sender->node_names()[*endpoint];
  UpdateVoters(node_implementation, sender->caller(), cluster);
  const absl::StatusOr<std::string> kill_note = cluster->Kill(node);
  if (!kill_note.ok()) return out->Fail("not_running", kill_note.status());
  const std::string text = Concat("killed ", node, sender->SwitchIfNodeIsDown(), *kill_note);
  out->PrintResult(text, {TypeField("kill_ok"), TextField("node", node),
                          TextField("using", sender->current_node_name())});
}

void RunRestart(const Restart& restart, const NodeImplementation& node_implementation,
                const NodeFinder& finder, Sender* sender, ClusterControl* cluster, Printer* out) {
  const std::optional<size_t> endpoint = finder.FindByNameOrRole(restart.node);
  if (!endpoint) return;
  const std::string node = sender->node_names()[*endpoint];
  // Reject "leader" or "follower" as the target while a node is down. After `kill follower`,
  // `restart follower` would pick a different node.
  const bool is_role = node != restart.node;
  for (const std::string& other_node : sender->node_names()) {
    if (!is_role || cluster->IsRunning(other_node)) continue;
    return out->Fail("not_possible", Concat(other_node, " is not running, and \"", restart.node,
                                            "\" now means ", node, ": name the node to restart"));
  }
  UpdateVoters(node_implementation, sender->caller(), cluster);
  const absl::StatusOr<std::string> restart_note = cluster->Restart(node, restart.wipe);
  if (!restart_note.ok()) {
    const std::string text = Concat(MessageOf(restart_note.status()), sender->SwitchIfNodeIsDown());
    return out->Fail("cannot_start", absl::Status(restart_note.status().code(), text));
  }
  const std::string text = Concat("restarted ", node, *restart_note, sender->SwitchIfNodeIsDown());
  out->PrintResult(text, {TypeField("restart_ok"),
                          TextField("node", node),
                          {"wiped", json::Json::Bool(restart.wipe)},
                          TextField("using", sender->current_node_name())});
}

void RunPartition(const Partition& partition, const NodeFinder& finder, ClusterControl* cluster,
                  Printer* out) {
  std::vector<std::vector<std::string>> groups = partition.groups;
  std::set<std::string> named_nodes;
  std::vector<std::string*> role_words;
  for (auto& group : groups) {
    for (std::string& word : group) {
      if (finder.IsRole(word)) {
        role_words.push_back(&word);
      } else if (finder.FindByName(word)) {
        named_nodes.insert(word);
      } else {
        return;
      }
    }
  }
  for (std::string* const role : role_words) {
    const std::optional<size_t> endpoint = finder.FindByRole(*role, named_nodes);
    if (!endpoint) return;
    const std::string& node = cluster->node_names()[*endpoint];
    if (!named_nodes.insert(node).second) {
      return out->Fail("not_possible", Concat(node, " is named twice, because it is the ", *role));
    }
    *role = node;
  }
  if (const absl::Status status = cluster->Partition(groups); !status.ok()) {
    return out->Fail("not_possible", status);
  }
  out->PrintResult(Concat("partition: ", cluster->DescribePartition()),
                   {TypeField("partition_ok"), {"groups", ToJson(groups)}});
}

void RunLag(const Lag& lag, const NodeFinder& finder, ClusterControl* cluster, Printer* out) {
  const std::optional<size_t> endpoint = finder.FindByNameOrRole(lag.node);
  if (!endpoint) return;
  const std::string node = cluster->node_names()[*endpoint];
  const absl::Status status =
      cluster->Lag(node, Duration::Millis(static_cast<int64_t>(lag.lag_ms)));
  if (!status.ok()) return out->Fail("not_possible", status);
  out->PrintResult(
      Concat("messages to and from ", node, " are ",
             lag.lag_ms == 0 ? "on time" : Concat(lag.lag_ms, " ms late until `heal`")),
      {TypeField("lag_ok"), TextField("node", node), {"ms", json::Json::Number(lag.lag_ms)}});
}

void RunHold(const Hold& hold, const NodeImplementation& node_implementation,
             const NodeFinder& finder, ClusterControl* cluster, Printer* out) {
  const std::optional<size_t> endpoint = finder.FindByNameOrRole(hold.node);
  if (!endpoint) return;
  const std::string node = cluster->node_names()[*endpoint];
  const absl::Status status = cluster->Hold(node, hold.until_read);
  if (!status.ok()) return out->Fail("not_possible", status);
  const bool may_warn =
      out->format() == OutputFormat::kText && !node_implementation.is_third_party();
  const std::string warning = may_warn ? WarningForHold(*endpoint, finder, *cluster) : "";
  const bool is_leader = warning.starts_with(node + " leads");
  out->PrintResult(
      is_leader ? warning
                : Concat(node, " gets no entries until ",
                         hold.until_read ? "shortly after it is asked for a read" : "`heal`"),
      {TypeField("hold_ok"),
       TextField("node", node),
       {"until_read", json::Json::Bool(hold.until_read)}});
  if (!is_leader && !warning.empty()) {
    out->PrintHint(Concat(out->LinePrefix(), "note: ", warning));
  }
}

void RunHeal(ClusterControl* cluster, Printer* out) {
  if (const absl::Status status = cluster->Heal(); !status.ok()) {
    return out->Fail("not_possible", status);
  }
  out->PrintResult("healed", {TypeField("heal_ok")});
}

}  // namespace tidemark::cli
