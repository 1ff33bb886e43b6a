#include "cluster/fault_state.h"

#include <variant>

#include "common/base/overloaded.h"

namespace tidemark::cluster {

void FaultState::Apply(const Fault& fault) {
  std::visit(
      Overloaded{
          [this](const Delay& delay) {
            if (delay.link.empty()) {
              default_delay_ = delay.duration;
              link_delays_.clear();
            } else {
              link_delays_[{delay.link[0], delay.link[1]}] = delay.duration;
            }
          },
          [this](const Partition& partition) {
            partition_groups_ = partition.groups;
            groups_by_node_.clear();
            for (size_t i = 0; i < partition_groups_.size(); ++i) {
              for (const std::string& name : partition_groups_[i]) groups_by_node_[name] = i + 1;
            }
          },
          [this](const Drop& drop) { dropped_links_.emplace(drop.from, drop.to); },
          [this](const HoldEntries& hold) { entry_holds_[hold.node] = hold.until_read; },
          [this](const Heal&) {
            partition_groups_.clear();
            groups_by_node_.clear();
            dropped_links_.clear();
            entry_holds_.clear();
          },
          [this](const Hold& hold) { AddHoldRule(hold.link, HoldState::kHeld); },
          [this](const Overtake& overtake) { AddHoldRule(overtake.link, HoldState::kOvertaken); },
          [this](const Release& release) {
            if (release.link.empty()) return hold_rules_.clear();
            AddHoldRule(release.link, HoldState::kNone);
          },
          [this](const Pause& pause) {
            if (IsInCondition(pause.node, NodeCondition::kRunning)) {
              SetCondition(pause.node, NodeCondition::kPaused);
            }
          },
          [this](const Resume& resume) {
            if (IsInCondition(resume.node, NodeCondition::kPaused)) {
              SetCondition(resume.node, NodeCondition::kRunning);
            }
          },
          [this](const Kill& kill) { SetCondition(kill.node, NodeCondition::kKilled); },
          [this](const Restart& restart) { SetCondition(restart.node, NodeCondition::kRunning); },
      },
      fault);
}

// Appends a hold rule, and removes the earlier rules that it overrides, because each message scans
// the whole list.
void FaultState::AddHoldRule(const std::vector<std::string>& names, HoldState hold_state) {
  std::erase_if(hold_rules_, [&](const auto& old_rule) {
    return old_rule.first == names &&
           (hold_state != HoldState::kOvertaken || old_rule.second == hold_state);
  });
  hold_rules_.emplace_back(names, hold_state);
}

void FaultState::SetCondition(const std::string& node, NodeCondition condition) {
  if (const auto node_it = nodes_.find(node); node_it != nodes_.end()) node_it->second = condition;
}

bool FaultState::IsInCondition(const std::string& node, NodeCondition condition) const {
  const auto node_it = nodes_.find(node);
  return node_it != nodes_.end() && node_it->second == condition;
}

bool FaultState::IsCut(const Link& link) const {
  return dropped_links_.contains(link) ||
         (GroupOf(link.first) != GroupOf(link.second) && IsBetweenNodes(link));
}

FaultState::HoldState FaultState::HoldStateOf(const Link& link) const {
  HoldState hold_state = HoldState::kNone;
  for (const auto& [names, rule_state] : hold_rules_) {
    const bool applies = names.size() == 2
                             ? names[0] == link.first && names[1] == link.second
                             : IsBetweenNodes(link) && (names.empty() || names[0] == link.first ||
                                                        names[0] == link.second);
    // An Overtake applies only to a link that is currently held.
    if (applies && (rule_state != HoldState::kOvertaken || hold_state == HoldState::kHeld)) {
      hold_state = rule_state;
    }
  }
  return hold_state;
}

Duration FaultState::DelayOf(const Link& link) const {
  const auto link_delay = link_delays_.find(link);
  return link_delay == link_delays_.end() ? default_delay_ : link_delay->second;
}

bool FaultState::IsBetweenNodes(const Link& link) const {
  return link.first != link.second && !services_.contains(link.first) &&
         !services_.contains(link.second);
}

size_t FaultState::GroupOf(const std::string& name) const {
  const auto group = groups_by_node_.find(name);
  return group == groups_by_node_.end() ? 0 : group->second;
}

}  // namespace tidemark::cluster
