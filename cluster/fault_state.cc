#include "cluster/fault_state.h"

#include <variant>

#include "common/base/overloaded.h"

namespace tidemark::cluster {

void FaultState::Apply(const Fault& fault) {
  std::visit(
      Overloaded{
          [this](const Delay& delay) {
            if (delay.link.empty()) {
              delay_ = delay.span;
              link_delays_.clear();
            } else {
              link_delays_[{delay.link[0], delay.link[1]}] = delay.span;
            }
          },
          [this](const Partition& partition) {
            groups_ = partition.groups;
            group_of_.clear();
            for (size_t i = 0; i < groups_.size(); ++i) {
              for (const std::string& name : groups_[i]) group_of_[name] = i + 1;
            }
          },
          [this](const Drop& drop) { dropped_.emplace(drop.from, drop.to); },
          [this](const HoldEntries& hold) { entry_holds_[hold.node] = hold.until_read; },
          [this](const Heal&) {
            groups_.clear();
            group_of_.clear();
            dropped_.clear();
            entry_holds_.clear();
          },
          [this](const Hold& hold) { AddHold(hold.link, HoldState::kHeld); },
          [this](const Overtake& overtake) { AddHold(overtake.link, HoldState::kOvertaken); },
          [this](const Release& release) {
            if (release.link.empty()) return holds_.clear();
            AddHold(release.link, HoldState::kNone);
          },
          [this](const Pause& pause) {
            if (Is(pause.node, Condition::kRunning)) Set(pause.node, Condition::kPaused);
          },
          [this](const Resume& resume) {
            if (Is(resume.node, Condition::kPaused)) Set(resume.node, Condition::kRunning);
          },
          [this](const Kill& kill) { Set(kill.node, Condition::kKilled); },
          [this](const Restart& restart) { Set(restart.node, Condition::kRunning); },
      },
      fault);
}

// Appends a hold rule, and removes the earlier rules that it overrides, because each message scans
// the whole list.
void FaultState::AddHold(const std::vector<std::string>& names, HoldState hold_state) {
  std::erase_if(holds_, [&](const auto& old) {
    return old.first == names && (hold_state != HoldState::kOvertaken || old.second == hold_state);
  });
  holds_.emplace_back(names, hold_state);
}

void FaultState::Set(const std::string& node, Condition condition) {
  if (const auto known = nodes_.find(node); known != nodes_.end()) known->second = condition;
}

bool FaultState::Is(const std::string& node, Condition condition) const {
  const auto known = nodes_.find(node);
  return known != nodes_.end() && known->second == condition;
}

bool FaultState::IsCut(const Link& link) const {
  return dropped_.contains(link) ||
         (GroupOf(link.first) != GroupOf(link.second) && IsBetweenNodes(link));
}

FaultState::HoldState FaultState::HoldStateOf(const Link& link) const {
  HoldState hold_state = HoldState::kNone;
  for (const auto& [names, then] : holds_) {
    const bool meant = names.size() == 2
                           ? names[0] == link.first && names[1] == link.second
                           : IsBetweenNodes(link) && (names.empty() || names[0] == link.first ||
                                                      names[0] == link.second);
    // An Overtake applies only to a link that is currently held.
    if (meant && (then != HoldState::kOvertaken || hold_state == HoldState::kHeld))
      hold_state = then;
  }
  return hold_state;
}

Duration FaultState::DelayOf(const Link& link) const {
  const auto own = link_delays_.find(link);
  return own == link_delays_.end() ? delay_ : own->second;
}

bool FaultState::IsBetweenNodes(const Link& link) const {
  return link.first != link.second && !services_.contains(link.first) &&
         !services_.contains(link.second);
}

size_t FaultState::GroupOf(const std::string& name) const {
  const auto group = group_of_.find(name);
  return group == group_of_.end() ? 0 : group->second;
}

}  // namespace tidemark::cluster
