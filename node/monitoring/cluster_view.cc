#include "node/monitoring/cluster_view.h"

#include <algorithm>
#include <cstdint>
#include <utility>
#include <variant>
#include <vector>

#include "common/base/concat.h"
#include "common/json/json.h"
#include "protocol/health/health.h"

namespace tidemark::monitoring {
namespace {

using json::Json;
using protocol::Health;
using protocol::Probe;

constexpr char kDoesNotAnswer[] = "it does not answer";

const protocol::StatusOk* StatusIn(const Heard& heard) {
  return heard.check ? std::get_if<protocol::StatusOk>(&heard.check->status) : nullptr;
}

// The silence includes the time for which the member has been disconnected, because it may have
// been down since before the page was opened.
Duration SilenceOf(const Heard& heard, Time now) {
  return std::max(now - std::min(heard.asked_at, now), heard.disconnected_for);
}

// Returns whether the member's latest answer no longer counts. A leader that has missed a question
// gets no more time once the others have gone on to a later term.
bool IsSilent(const Heard& heard, const ClusterView& view, Time now) {
  if (heard.disconnected_for > Duration() || SilenceOf(heard, now) >= kMaxSilence) return true;
  const protocol::StatusOk* const status = StatusIn(heard);
  if (status == nullptr || status->role != protocol::Role::kLeader || heard.asked_at >= now) {
    return false;
  }
  return std::ranges::any_of(view.members, [&](const auto& other) {
    return StatusIn(other.second) != nullptr && StatusIn(other.second)->term > status->term;
  });
}

Probe ProbeFrom(const NodeId& name, const CheckResult& check) {
  Probe probe{.name = name, .problem = check.problem.value_or("")};
  if (const auto* const ok = std::get_if<protocol::StatusOk>(&check.status)) probe.status = *ok;
  if (const auto* const ok = std::get_if<protocol::MembersOk>(&check.members)) probe.members = *ok;
  const auto* const error = std::get_if<protocol::Error>(&check.members);
  probe.removed = error != nullptr && error->reason == protocol::Reason::kRemoved;
  return probe;
}

// Adds a probe for each member that this node could not ask, such as a new one that has not joined.
void AddUnasked(const ClusterView& view, std::vector<Probe>* probes) {
  const Probe* const informed = NewestMembersView(*probes);
  if (informed == nullptr) return;
  const protocol::MembersOk listed = *informed->members;  // a copy, because `probes` grows
  for (const protocol::MemberState& member : listed.members) {
    if (view.members.contains(member.node)) continue;
    probes->push_back({.name = member.node, .problem = kDoesNotAnswer});
  }
}

Json MemberJson(const Probe& probe, const Health& health, const ClusterView& view, Time now) {
  const auto found = view.members.find(probe.name);
  const Heard* const heard = found == view.members.end() ? nullptr : &found->second;
  const bool is_silent = heard == nullptr || IsSilent(*heard, view, now);
  const auto row = std::ranges::find(health.nodes, probe.name, &Health::Node::name);
  const bool has_row = row != health.nodes.end();
  const int64_t silent_ms = heard != nullptr ? SilenceOf(*heard, now).ToMillis() : 0;
  return Json::Object(
      {{"node", Json::String(probe.name)},
       {"silent", Json::Bool(is_silent)},
       {"silent_ms", Json::Number(static_cast<uint64_t>(silent_ms))},
       {"metrics", Json::String(is_silent ? "" : heard->metrics)},
       {"voter", Json::Bool(has_row && row->role == MemberRole::kVoter)},
       {"not_ready", Json::String(has_row && !is_silent && heard->check ? row->problem : "")}});
}

}  // namespace

std::string LivePageJson(const ClusterView& view, Time now) {
  std::vector<Probe> probes;
  bool is_pending = false;
  NodeId unchecked;
  for (const auto& [name, heard] : view.members) {
    if (IsSilent(heard, view, now)) {
      probes.push_back({.name = name, .problem = kDoesNotAnswer});
    } else if (heard.check) {
      probes.push_back(ProbeFrom(name, *heard.check));
      is_pending |= !heard.check->problem;
    } else {
      probes.push_back({.name = name});
      if (heard.metrics.empty() || name == view.self) {
        is_pending = true;
      } else {
        unchecked = name;
      }
    }
  }
  AddUnasked(view, &probes);
  std::ranges::sort(probes, {}, &Probe::name);
  const Health health = JudgeHealth(probes);
  // A node that has just started has yet to reach the others, which says nothing about them.
  is_pending |= !health.healthy && now < view.started_at + kMaxSilence;

  std::vector<Json> members;
  members.reserve(probes.size());
  for (const Probe& probe : probes) members.push_back(MemberJson(probe, health, view, now));
  std::string state;
  std::string verdict;
  std::vector<Json> advice;
  if (!unchecked.empty()) {
    state = "unknown";
    verdict = Concat("unknown: ", unchecked,
                     " runs an older release, which only `tidemark health` can check");
  } else if (!is_pending) {
    state = StateOf(health);
    verdict = VerdictOf(health);
    for (std::string& line : AdviceOf(health)) advice.push_back(Json::String(std::move(line)));
  }
  const Json page = Json::Object({{"node", Json::String(view.self)},
                                  {"members", Json::Array(std::move(members))},
                                  {"state", Json::String(std::move(state))},
                                  {"verdict", Json::String(std::move(verdict))},
                                  {"advice", Json::Array(std::move(advice))}});
  return page.Spaced() + "\n";
}

}  // namespace tidemark::monitoring
