#include "client_cli/shell/node_finder.h"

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

std::optional<size_t> EndpointNamed(const std::string& node,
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
std::string LeaderIn(const MemberViews& views, const std::vector<std::string>& names) {
  std::map<std::string, int> named;
  std::string leader;
  for (const auto& [endpoint, view] : views) {
    const std::optional<size_t> own = EndpointNamed(view.leader, names);
    const bool agrees = !own || (views.contains(*own) && views.at(*own).leader == view.leader);
    if (view.leader.empty() || !agrees) continue;
    const int count = ++named[view.leader];
    if (count > named[leader]) leader = view.leader;
  }
  return leader;
}

// Returns the name of the first follower that has answered. Otherwise returns a follower that has
// no endpoint, or an empty string.
std::string FollowerIn(const MemberViews& views, const std::vector<std::string>& names,
                       const std::string& leader, const std::set<std::string>& others) {
  for (const auto& [endpoint, view] : views) {
    const std::string& node = names[endpoint];
    if (node != view.leader && ListsMember(view, node) && !others.contains(node)) return node;
  }
  for (const auto& [endpoint, view] : views) {
    for (const protocol::MemberState& member : view.members) {
      if (member.node != leader && !EndpointNamed(member.node, names)) return member.node;
    }
  }
  return "";
}

}  // namespace

std::optional<size_t> NodeFinder::Find(const std::string& node) const {
  const std::vector<std::string> known = EndpointNamed(node, nodes()) ? nodes() : LearnNames(node);
  if (const std::optional<size_t> endpoint = EndpointNamed(node, nodes())) return endpoint;
  out_->Fail("unknown_node",
             Concat("there is no node ", node, "; the nodes are ", absl::StrJoin(known, ", ")));
  return std::nullopt;
}

std::vector<std::string> NodeFinder::LearnNames(const std::string& wanted) const {
  if (!caller_->is_remote()) return nodes();
  Round round = RollCall(caller_, cluster_, "", std::nullopt).Finish();
  const Probe* informed = NewestMembersView(round.probes);
  if (informed != nullptr && !round.interrupted && ListsMember(*informed->members, wanted) &&
      !EndpointNamed(wanted, nodes())) {
    round = AskMembers("");
    informed = NewestMembersView(round.probes);
  }
  if (informed == nullptr) return nodes();
  std::vector<std::string> names;
  // A member that is down cannot tell its name, but the others know its address.
  for (const protocol::MemberState& member : informed->members->members) {
    if (const Probe* const probe = ProbeOf(member, round.probes)) {
      cluster_->SetName(static_cast<size_t>(probe - round.probes.data()), member.node);
    }
    if (!EndpointNamed(member.node, nodes())) names.push_back(member.node);
  }
  names.insert(names.begin(), nodes().begin(), nodes().end());
  return names;
}

bool NodeFinder::IsRole(const std::string& word) const {
  if (word != "leader" && word != "follower") return false;
  return !EndpointNamed(word, nodes()) && std::ranges::count(LearnNames(word), word) == 0;
}

std::optional<size_t> NodeFinder::FindByNameOrRole(const std::string& word) const {
  return IsRole(word) ? FindByRole(word) : Find(word);
}

std::optional<size_t> NodeFinder::FindByRole(const std::string& role,
                                             const std::set<std::string>& others) const {
  if (kind_.is_plain()) {
    out_->Fail("not_possible", Concat("these nodes do not tell their roles: name one of ",
                                      absl::StrJoin(nodes(), ", ")));
    return std::nullopt;
  }
  // Wait for a leader to be known, since any follower may win an election in progress.
  const Time deadline = caller_->Now() + options_.timeout / 4;
  while (const std::optional<MemberViews> views = AskForViews(sender_.EndpointsFrom(0))) {
    const std::string leader = LeaderIn(*views, nodes());
    if (leader.empty() && !views->empty() && caller_->Now() < deadline) {
      if (!caller_->PauseUntil(caller_->Now() + Duration::Millis(100))) break;
      continue;
    }
    const std::string node =
        role == "leader" ? leader : FollowerIn(*views, nodes(), leader, others);
    if (node.empty()) {
      out_->Fail("unknown_node", Concat("no ", others.empty() || role == "leader" ? "" : "other ",
                                        role, " was found", cluster_->WhatIsWrong(),
                                        "; `status` shows each node's role"));
      return std::nullopt;
    }
    const bool has_answered = EndpointNamed(node, nodes()).has_value();
    const std::optional<size_t> endpoint = Find(node);
    if (has_answered || !endpoint) return endpoint;
    // Find has added endpoints for the members, so loop to query that node directly.
  }
  out_->Fail("interrupted", "interrupted");
  return std::nullopt;
}

// Asks with `members` requests rather than `status`. A status reply contains the release version,
// so a recorded session would not replay after an upgrade.
std::optional<MemberViews> NodeFinder::AskForViews(const std::vector<size_t>& endpoints) const {
  const Duration timeout = std::max(kStatusTimeout, options_.timeout / 4);
  std::map<size_t, uint64_t> calls;
  for (const size_t endpoint : endpoints) {
    calls[endpoint] = caller_->Start(
        {client::TextOf(client::ListMembers{}), caller_->PlanFor({endpoint}, timeout)});
  }
  MemberViews views;
  bool interrupted = false;
  for (const auto& [endpoint, call] : calls) {
    if (interrupted) caller_->Cancel(call);
    const client::AttemptsResult attempts = caller_->Await(call).attempts;
    interrupted |= attempts.cancelled;
    if (const auto* const view = ReplyAs<protocol::MembersOk>(attempts)) views[endpoint] = *view;
  }
  if (interrupted) return std::nullopt;
  return views;
}

// Picks another node to ask for a client id, if the `hold` command withholds log entries from
// `endpoint`. A node must apply the entry that registers it before it can forward that request.
std::optional<size_t> NodeFinder::WhereToOpen(size_t endpoint) const {
  if (!cluster_->IsHeld(nodes()[endpoint]) || caller_->has_client_id() || kind_.is_plain()) {
    return std::nullopt;
  }
  const MemberViews views = AskForViews(sender_.EndpointsFrom(0)).value_or(MemberViews());
  if (const auto leader = EndpointNamed(LeaderIn(views, nodes()), nodes())) return leader;
  for (const auto& [other, view] : views) {
    if (!cluster_->IsHeld(nodes()[other])) return other;
  }
  return std::nullopt;
}

Round NodeFinder::AskMembers(const std::string& request) const {
  RollCall roll_call(caller_, cluster_, request, options_.change_timeout);
  roll_call.ReachMembers();
  return roll_call.Finish();
}

}  // namespace tidemark::cli
