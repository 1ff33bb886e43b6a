#include "cluster/fault_log.h"

#include <algorithm>
#include <string_view>
#include <variant>

#include "common/base/concat.h"

namespace tidemark::cluster {
namespace {

using NodeCondition = FaultState::NodeCondition;
using HoldState = FaultState::HoldState;
using Periods = std::vector<FaultPeriod>;

void AddToList(std::string_view item, std::string* list, std::string_view separator = ", ") {
  ConcatTo(list, list->empty() ? "" : separator, item);
}

std::vector<std::string> NodeAndServiceNames(const FaultState& state) {
  std::vector<std::string> names;
  for (const auto& [node, condition] : state.nodes()) names.push_back(node);
  names.append_range(state.services());
  return names;
}

// Returns whether `is_blocked` holds in both directions between this node and each other one.
template <typename Predicate>
bool IsIsolated(const FaultState& state, const std::string& node, const Predicate& is_blocked) {
  return state.nodes().size() > 1 && state.nodes().contains(node) &&
         std::ranges::all_of(state.nodes(), [&](const auto& other) {
           return other.first == node ||
                  (is_blocked(Link(node, other.first)) && is_blocked(Link(other.first, node)));
         });
}

// Adds a fault period to `*active` for each node with cut links. A cut between a minority and the
// majority is listed only for the minority's nodes.
void DescribeCuts(const FaultState& state, Periods* current_periods) {
  const auto is_cut = [&](const Link& link) { return state.IsCut(link); };
  std::set<std::string> minority;
  for (const auto& node : state.nodes()) {
    const auto cut_count = std::ranges::count_if(state.nodes(), [&](const auto& other) {
      return is_cut({node.first, other.first}) || is_cut({other.first, node.first});
    });
    if (2 * cut_count >= std::ssize(state.nodes())) minority.insert(node.first);
  }
  const std::vector<std::string> endpoints = NodeAndServiceNames(state);
  for (const auto& [node, condition] : state.nodes()) {
    std::string both_ways_cut, outgoing_cut, incoming_cut, label;
    for (const std::string& other : endpoints) {
      if (minority.contains(other) && !minority.contains(node)) continue;
      const bool can_send = !is_cut({node, other}), can_receive = !is_cut({other, node});
      if (!can_send || !can_receive) {
        AddToList(other, can_send ? &incoming_cut : can_receive ? &outgoing_cut : &both_ways_cut);
      }
    }
    if (!both_ways_cut.empty()) label = "cut off from " + both_ways_cut;
    if (!outgoing_cut.empty()) AddToList("cannot reach " + outgoing_cut, &label, "; ");
    if (!incoming_cut.empty()) AddToList("cannot hear " + incoming_cut, &label, "; ");
    if (label.empty()) continue;
    current_periods->push_back({FaultKind::kPartition, node,
                                Concat(node, both_ways_cut.empty() ? " " : " is ", label), label,
                                IsIsolated(state, node, is_cut)});
  }
}

// Adds a fault period to `*active` for each node whose incoming messages are held back. If all of a
// node's links are held, one period describes both directions.
void DescribeHolds(const FaultState& state, Periods* current_periods) {
  const auto is_held = [&](const Link& link) {
    return state.HoldStateOf(link) == HoldState::kHeld;
  };
  std::set<std::string> isolated_nodes;
  for (const auto& [node, condition] : state.nodes()) {
    if (!IsIsolated(state, node, is_held)) continue;
    isolated_nodes.insert(node);
    const std::string text = Concat("messages between ", node, " and the other nodes are held");
    current_periods->push_back({FaultKind::kLag, node, text, text, true});
  }
  const std::vector<std::string> endpoints = NodeAndServiceNames(state);
  for (const std::string& to : endpoints) {
    std::string held_senders, overtaken_senders;
    for (const std::string& from : endpoints) {
      const bool is_described = (isolated_nodes.contains(from) && state.nodes().contains(to)) ||
                                (isolated_nodes.contains(to) && state.nodes().contains(from));
      const HoldState hold_state = is_described ? HoldState::kNone : state.HoldStateOf({from, to});
      if (hold_state != HoldState::kNone) {
        AddToList(from, hold_state == HoldState::kHeld ? &held_senders : &overtaken_senders);
      }
    }
    const auto add_period = [&](const std::string& messages, std::string_view suffix) {
      current_periods->push_back({FaultKind::kLag, to,
                                  Concat(messages, " to ", to, " are held", suffix),
                                  Concat(messages, " are held")});
    };
    if (!held_senders.empty()) add_period("messages from " + held_senders, "");
    if (!overtaken_senders.empty()) {
      add_period("older messages from " + overtaken_senders, ", and later ones overtake them");
    }
  }
}

void DescribeDelays(const FaultState& state, Duration normal_delay, Periods* current_periods) {
  const auto add_period = [&](std::string_view link_description, Duration delay) {
    current_periods->push_back(
        {FaultKind::kLag, "",
         Concat("messages ", link_description, " take ", delay.ToMillis(), " ms")});
  };
  if (state.default_delay() > normal_delay) add_period("between nodes", state.default_delay());
  for (const auto& [link, delay] : state.link_delays()) {
    if (std::max(delay, state.default_delay()) > normal_delay) {
      add_period(Concat("from ", link.first, " to ", link.second), delay);
    }
  }
}

}  // namespace

FaultLog::FaultLog(Duration normal_delay) : normal_delay_(normal_delay), state_(normal_delay) {}
FaultLog::~FaultLog() = default;
FaultLog::FaultLog(const FaultLog&) = default;
FaultLog& FaultLog::operator=(const FaultLog&) = default;

void FaultLog::AddNode(const std::string& name, Time now) {
  state_.AddNode(name);
  if (!applied_faults_.empty()) UpdateLinkPeriods(now);
}

void FaultLog::Apply(const Fault& fault, Time now) {
  state_.Apply(fault);
  applied_faults_.emplace_back(now, fault);
  UpdateNodePeriods(now);
  if (NodeOf(fault) == nullptr) UpdateLinkPeriods(now);
  if (const auto* const restart = std::get_if<Restart>(&fault)) {
    periods_.push_back({FaultKind::kRestart, restart->node, restart->node + " is started again", "",
                        false, now, now});
  }
}

void FaultLog::RecordExit(const std::string& node, Time now) {
  state_.RecordExit(node);
  UpdateNodePeriods(now);
}

void FaultLog::EndEntryHold(const std::string& node, Time now) {
  state_.EndEntryHold(node);
  UpdateNodePeriods(now);
}

void FaultLog::SetCutLinks(const std::set<Link>& links, Time now) {
  state_.Apply(applied_faults_.emplace_back(now, Heal{}).second);
  for (const auto& [from, to] : links) {
    state_.Apply(applied_faults_.emplace_back(now, Drop{from, to}).second);
  }
  UpdateNodePeriods(now);
  UpdateLinkPeriods(now);
}

void FaultLog::UpdateNodePeriods(Time now) {
  Periods current_periods;
  for (const auto& [node, condition] : state_.nodes()) {
    switch (condition) {
      case NodeCondition::kRunning:
        break;
      case NodeCondition::kPaused:
        current_periods.push_back({FaultKind::kPause, node, node + " is paused", "paused"});
        break;
      case NodeCondition::kKilled:
        current_periods.push_back({FaultKind::kKill, node, node + " is killed", "down"});
        break;
      case NodeCondition::kExited:
        current_periods.push_back({FaultKind::kKill, node, node + " has ended", "down"});
        break;
    }
  }
  for (const auto& [node, until_read] : state_.entry_holds()) {
    current_periods.push_back(
        {FaultKind::kLag, node, node + " gets no entries", "gets no entries"});
  }
  UpdatePeriods(std::move(current_periods), now, &active_node_periods_);
}

void FaultLog::UpdateLinkPeriods(Time now) {
  Periods current_periods;
  DescribeCuts(state_, &current_periods);
  DescribeHolds(state_, &current_periods);
  DescribeDelays(state_, normal_delay_, &current_periods);
  UpdatePeriods(std::move(current_periods), now, &active_link_periods_);
}

void FaultLog::UpdatePeriods(Periods current_periods, Time now, ActivePeriods* active_periods) {
  ActivePeriods previous_periods = std::exchange(*active_periods, {});
  for (FaultPeriod& period : current_periods) {
    if (auto ongoing = previous_periods.extract(period.description)) {
      active_periods->insert(std::move(ongoing));
      continue;
    }
    period.begins_at = now;
    active_periods->emplace(period.description, periods_.size());
    periods_.push_back(std::move(period));
  }
  for (const auto& [description, index] : previous_periods) periods_[index].ends_at = now;
}

std::vector<const FaultPeriod*> FaultLog::PeriodsDuring(Time from, Time to) const {
  std::vector<const FaultPeriod*> overlapping_periods;
  for (const FaultPeriod& period : periods_) {
    if (period.begins_at <= to && period.ends_at >= from) overlapping_periods.push_back(&period);
  }
  return overlapping_periods;
}

bool FaultLog::HadFault(FaultKind kind) const {
  return std::ranges::count(periods_, kind, &FaultPeriod::kind) > 0;
}

}  // namespace tidemark::cluster
