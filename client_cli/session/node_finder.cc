#include "client_cli/session/node_finder.h"

#include <algorithm>
#include <cstdint>

#include "absl/strings/str_join.h"
#include "client/core.h"
#include "client/request_text.h"
#include "client_cli/output/health.h"
#include "common/base/concat.h"
#include "common/base/time.h"

namespace tidemark::cli {
namespace {

std::optional<size_t> FindEndpointByName(const std::string& node,
                                         const std::vector<std::string>& names) {
  const auto found = std::ranges::find(names, node);
  if (found == names.end()) return std::nullopt;
  return static_cast<size_t>(found - names.begin());
}

bool ListsMember(const protocol::MembersOk& view, const std::string& node) {
  return std::ranges::count(view.members, node, &protocol::MemberState::node) > 0;
}

// Returns the leader that most nodes report, or an empty string. If that leader has an endpoint, it
// must name itself as leader too, because followers may still report a dead one.
std::string FindReportedLeader(const MemberViews& views, const std::vector<std::string>& names) {
  std::map<std::string, int> mentions_by_leader;
  std::string leader;
  for (const auto& [endpoint, view] : views) {
    const std::optional<size_t> leader_endpoint = FindEndpointByName(view.leader, names);
    const bool leader_agrees =
        !leader_endpoint ||
        (views.contains(*leader_endpoint) && views.at(*leader_endpoint).leader == view.leader);
    if (view.leader.empty() || !leader_agrees) continue;
    const int mention_count = ++mentions_by_leader[view.leader];
    if (mention_count > mentions_by_leader[leader]) leader = view.leader;
  }
  return leader;
}

// Returns the name of the first follower that has answered. Otherwise returns a follower that has
// no endpoint, or an empty string.
std::string FindFollower(const MemberViews& views, const std::vector<std::string>& names,
                         const std::string& leader, const std::set<std::string>& excluded) {
  for (const auto& [endpoint, view] : views) {
    const std::string& node = names[endpoint];
    if (node != view.leader && ListsMember(view, node) && !excluded.contains(node)) return node;
  }
  for (const auto& [endpoint, view] : views) {
    for (const protocol::MemberState& member : view.members) {
      if (member.node != leader && !FindEndpointByName(member.node, names)) return member.node;
    }
  }
  return "";
}

}  // namespace

std::optional<size_t> NodeFinder::FindByName(const std::string& node) const {
  const std::vector<std::string> known_names =
      FindEndpointByName(node, node_names()) ? node_names() : DiscoverNodeNames(node);
  if (const std::optional<size_t> endpoint = FindEndpointByName(node, node_names())) {
    return endpoint;
  }
  out_->Fail("unknown_node", Concat("there is no node ", node, "; the nodes are ",
                                    absl::StrJoin(known_names, ", ")));
  return std::nullopt;
}

std::vector<std::string> NodeFinder::DiscoverNodeNames(const std::string& requested_name) const {
  if (!caller_->is_remote()) return node_names();
  ClusterProbeResult probe_result = ClusterProber(caller_, cluster_, "", std::nullopt).Finish();
  const HealthProbe* newest_view = FindNewestMembersView(probe_result.probes);
  if (newest_view != nullptr && !probe_result.was_interrupted &&
      ListsMember(*newest_view->members, requested_name) &&
      !FindEndpointByName(requested_name, node_names())) {
    probe_result = SendToAllMembers("");
    newest_view = FindNewestMembersView(probe_result.probes);
  }
  if (newest_view == nullptr) return node_names();
  std::vector<std::string> names;
  // A member that is down cannot tell its name, but the others know its address.
  for (const protocol::MemberState& member : newest_view->members->members) {
    if (const HealthProbe* const probe = FindProbeFor(member, probe_result.probes)) {
      cluster_->SetNodeName(static_cast<size_t>(probe - probe_result.probes.data()), member.node);
    }
    if (!FindEndpointByName(member.node, node_names())) names.push_back(member.node);
  }
  names.insert(names.begin(), node_names().begin(), node_names().end());
  return names;
}

bool NodeFinder::IsRole(const std::string& word) const {
  if (word != "leader" && word != "follower") return false;
  return !FindEndpointByName(word, node_names()) &&
         std::ranges::count(DiscoverNodeNames(word), word) == 0;
}

std::optional<size_t> NodeFinder::FindByNameOrRole(const std::string& name_or_role) const {
  return IsRole(name_or_role) ? FindByRole(name_or_role) : FindByName(name_or_role);
}

std::optional<size_t> NodeFinder::FindByRole(const std::string& role,
                                             const std::set<std::string>& excluded_nodes) const {
  if (node_implementation_.is_third_party()) {
    out_->Fail("not_possible", Concat("these nodes do not tell their roles: name one of ",
                                      absl::StrJoin(node_names(), ", ")));
    return std::nullopt;
  }
  // Wait for a leader to be known, since any follower may win an election in progress.
  const Time deadline = caller_->Now() + options_.timeout / 4;
  while (const std::optional<MemberViews> views =
             FetchMemberViews(sender_.EndpointsStartingAt(0))) {
    const std::string leader = FindReportedLeader(*views, node_names());
    if (leader.empty() && !views->empty() && caller_->Now() < deadline) {
      if (!caller_->PauseUntil(caller_->Now() + Duration::Millis(100))) break;
      continue;
    }
    const std::string node =
        role == "leader" ? leader : FindFollower(*views, node_names(), leader, excluded_nodes);
    if (node.empty()) {
      out_->Fail(
          "unknown_node",
          Concat("no ", excluded_nodes.empty() || role == "leader" ? "" : "other ", role,
                 " was found", cluster_->DescribeFaults(), "; `status` shows each node's role"));
      return std::nullopt;
    }
    const bool had_endpoint = FindEndpointByName(node, node_names()).has_value();
    const std::optional<size_t> endpoint = FindByName(node);
    if (had_endpoint || !endpoint) return endpoint;
    // FindByName has added endpoints for the members, so loop to query that node directly.
  }
  out_->Fail("interrupted", "interrupted");
  return std::nullopt;
}

// Asks with `members` requests rather than `status`. A status reply contains the release version,
// so a recorded session would not replay after an upgrade.
std::optional<MemberViews> NodeFinder::FetchMemberViews(
    const std::vector<size_t>& endpoints) const {
  const Duration timeout = std::max(kStatusTimeout, options_.timeout / 4);
  std::map<size_t, uint64_t> call_ids_by_endpoint;
  for (const size_t endpoint : endpoints) {
    call_ids_by_endpoint[endpoint] = caller_->Start(
        {client::SerializeRequest(client::ListMembers{}), caller_->MakePlan({endpoint}, timeout)});
  }
  MemberViews views;
  bool was_interrupted = false;
  for (const auto& [endpoint, call_id] : call_ids_by_endpoint) {
    if (was_interrupted) caller_->Cancel(call_id);
    const client::AttemptsResult attempts = caller_->Await(call_id).attempts;
    was_interrupted |= attempts.was_cancelled;
    if (const auto* const view = ReplyAs<protocol::MembersOk>(attempts)) views[endpoint] = *view;
  }
  if (was_interrupted) return std::nullopt;
  return views;
}

// Picks another node to ask for a client id, if the `hold` command withholds log entries from
// `endpoint`. A node must apply the entry that registers it before it can forward that request.
std::optional<size_t> NodeFinder::FindRegistrationEndpoint(size_t endpoint) const {
  if (!cluster_->AreEntriesWithheld(node_names()[endpoint]) || caller_->has_client_id() ||
      node_implementation_.is_third_party()) {
    return std::nullopt;
  }
  const MemberViews views =
      FetchMemberViews(sender_.EndpointsStartingAt(0)).value_or(MemberViews());
  if (const auto leader =
          FindEndpointByName(FindReportedLeader(views, node_names()), node_names())) {
    return leader;
  }
  for (const auto& [other_endpoint, view] : views) {
    if (!cluster_->AreEntriesWithheld(node_names()[other_endpoint])) return other_endpoint;
  }
  return std::nullopt;
}

ClusterProbeResult NodeFinder::SendToAllMembers(const std::string& request) const {
  ClusterProber prober(caller_, cluster_, request, options_.explicit_timeout);
  prober.AddMemberEndpoints();
  return prober.Finish();
}

}  // namespace tidemark::cli
