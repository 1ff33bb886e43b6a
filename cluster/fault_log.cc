#include "cluster/fault_log.h"

#include <algorithm>
#include <string_view>
#include <variant>

#include "common/base/concat.h"

namespace tidemark::cluster {
namespace {

using Condition = FaultState::Condition;
using HoldState = FaultState::HoldState;
using Periods = std::vector<FaultPeriod>;

void AddToList(std::string_view item, std::string* list, std::string_view separator = ", ") {
  ConcatTo(list, list->empty() ? "" : separator, item);
}

// Returns the names of all nodes and Maelstrom services.
std::vector<std::string> EndsOfLinks(const FaultState& state) {
  std::vector<std::string> names;
  for (const auto& [node, condition] : state.nodes()) names.push_back(node);
  names.insert(names.end(), state.services().begin(), state.services().end());
  return names;
}

// Returns whether `blocked` holds in both directions between this node and each other one.
template <typename Blocked>
bool IsIsolated(const FaultState& state, const std::string& node, const Blocked& blocked) {
  return state.nodes().size() > 1 && state.nodes().contains(node) &&
         std::ranges::all_of(state.nodes(), [&](const auto& other) {
           return other.first == node ||
                  (blocked(Link(node, other.first)) && blocked(Link(other.first, node)));
         });
}

// Adds a fault period to `*active` for each node with cut links. A cut between a minority and the
// majority is listed only for the minority's nodes.
void DescribeCuts(const FaultState& state, Periods* active) {
  const auto is_cut = [&](const Link& link) { return state.IsCut(link); };
  std::set<std::string> minority;
  for (const auto& node : state.nodes()) {
    const auto lost = std::ranges::count_if(state.nodes(), [&](const auto& other) {
      return is_cut({node.first, other.first}) || is_cut({other.first, node.first});
    });
    if (2 * lost >= std::ssize(state.nodes())) minority.insert(node.first);
  }
  const std::vector<std::string> others = EndsOfLinks(state);
  for (const auto& [node, condition] : state.nodes()) {
    std::string both, out, in, label;
    for (const std::string& other : others) {
      if (minority.contains(other) && !minority.contains(node)) continue;
      const bool sends = !is_cut({node, other}), hears = !is_cut({other, node});
      if (!sends || !hears) AddToList(other, sends ? &in : hears ? &out : &both);
    }
    if (!both.empty()) label = "cut off from " + both;
    if (!out.empty()) AddToList("cannot reach " + out, &label, "; ");
    if (!in.empty()) AddToList("cannot hear " + in, &label, "; ");
    if (label.empty()) continue;
    active->push_back({FaultKind::kPartition, node,
                       Concat(node, both.empty() ? " " : " is ", label), label,
                       IsIsolated(state, node, is_cut)});
  }
}

// Adds a fault period to `*active` for each node whose incoming messages are held back. If all of a
// node's links are held, one period describes both directions.
void DescribeHolds(const FaultState& state, Periods* active) {
  const auto is_held = [&](const Link& link) {
    return state.HoldStateOf(link) == HoldState::kHeld;
  };
  std::set<std::string> isolated;
  for (const auto& [node, condition] : state.nodes()) {
    if (!IsIsolated(state, node, is_held)) continue;
    isolated.insert(node);
    const std::string text = Concat("messages between ", node, " and the other nodes are held");
    active->push_back({FaultKind::kLag, node, text, text, true});
  }
  const std::vector<std::string> ends = EndsOfLinks(state);
  for (const std::string& to : ends) {
    std::string held, overtaken;
    for (const std::string& from : ends) {
      const bool named = (isolated.contains(from) && state.nodes().contains(to)) ||
                         (isolated.contains(to) && state.nodes().contains(from));
      const HoldState hold_state = named ? HoldState::kNone : state.HoldStateOf({from, to});
      if (hold_state != HoldState::kNone)
        AddToList(from, hold_state == HoldState::kHeld ? &held : &overtaken);
    }
    const auto add = [&](const std::string& messages, std::string_view more) {
      active->push_back({FaultKind::kLag, to, Concat(messages, " to ", to, " are held", more),
                         Concat(messages, " are held")});
    };
    if (!held.empty()) add("messages from " + held, "");
    if (!overtaken.empty())
      add("older messages from " + overtaken, ", and later ones overtake them");
  }
}

void DescribeDelays(const FaultState& state, Duration usual, Periods* active) {
  const auto add = [&](std::string_view which, Duration delay) {
    active->push_back(
        {FaultKind::kLag, "", Concat("messages ", which, " take ", delay.ToMillis(), " ms")});
  };
  if (state.delay() > usual) add("between nodes", state.delay());
  for (const auto& [link, delay] : state.link_delays()) {
    if (std::max(delay, state.delay()) > usual)
      add(Concat("from ", link.first, " to ", link.second), delay);
  }
}

}  // namespace

FaultLog::FaultLog(Duration usual_delay) : usual_delay_(usual_delay), state_(usual_delay) {}
FaultLog::~FaultLog() = default;
FaultLog::FaultLog(const FaultLog&) = default;
FaultLog& FaultLog::operator=(const FaultLog&) = default;

void FaultLog::AddNode(const std::string& name, Time now) {
  state_.AddNode(name);
  if (!applied_.empty()) UpdateLinks(now);
}

void FaultLog::Apply(const Fault& fault, Time now) {
  state_.Apply(fault);
  applied_.emplace_back(now, fault);
  UpdateNodes(now);
  if (NodeOf(fault) == nullptr) UpdateLinks(now);
  if (const auto* const restart = std::get_if<Restart>(&fault)) {
    periods_.push_back({FaultKind::kRestart, restart->node, restart->node + " is started again", "",
                        false, now, now});
  }
}

void FaultLog::NoteExit(const std::string& node, Time now) {
  state_.NoteExit(node);
  UpdateNodes(now);
}

void FaultLog::EndEntryHold(const std::string& node, Time now) {
  state_.EndEntryHold(node);
  UpdateNodes(now);
}

void FaultLog::CutOnly(const std::set<Link>& links, Time now) {
  state_.Apply(applied_.emplace_back(now, Heal{}).second);
  for (const auto& [from, to] : links)
    state_.Apply(applied_.emplace_back(now, Drop{from, to}).second);
  UpdateNodes(now);
  UpdateLinks(now);
}

void FaultLog::UpdateNodes(Time now) {
  Periods active;
  for (const auto& [node, condition] : state_.nodes()) {
    switch (condition) {
      case Condition::kRunning:
        break;
      case Condition::kPaused:
        active.push_back({FaultKind::kPause, node, node + " is paused", "paused"});
        break;
      case Condition::kKilled:
        active.push_back({FaultKind::kKill, node, node + " is killed", "down"});
        break;
      case Condition::kEnded:
        active.push_back({FaultKind::kKill, node, node + " has ended", "down"});
        break;
    }
  }
  for (const auto& [node, until_read] : state_.entry_holds())
    active.push_back({FaultKind::kLag, node, node + " gets no entries", "gets no entries"});
  Update(std::move(active), now, &of_nodes_);
}

void FaultLog::UpdateLinks(Time now) {
  Periods active;
  DescribeCuts(state_, &active);
  DescribeHolds(state_, &active);
  DescribeDelays(state_, usual_delay_, &active);
  Update(std::move(active), now, &of_links_);
}

void FaultLog::Update(Periods active, Time now, Open* open) {
  Open before = std::exchange(*open, {});
  for (FaultPeriod& period : active) {
    if (auto lasting = before.extract(period.text)) {
      open->insert(std::move(lasting));
      continue;
    }
    period.from = now;
    open->emplace(period.text, periods_.size());
    periods_.push_back(std::move(period));
  }
  for (const auto& [text, place] : before) periods_[place].to = now;
}

std::vector<const FaultPeriod*> FaultLog::During(Time from, Time to) const {
  std::vector<const FaultPeriod*> found;
  for (const FaultPeriod& period : periods_) {
    if (period.from <= to && period.to >= from) found.push_back(&period);
  }
  return found;
}

bool FaultLog::Had(FaultKind kind) const {
  return std::ranges::count(periods_, kind, &FaultPeriod::kind) > 0;
}

}  // namespace tidemark::cluster
