#include "verification/simulation/faults/message_holds.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "verification/simulation/message_group.h"

namespace tidemark::simulation {
namespace {

constexpr size_t kMaxHeldMessages = 4'096;

}  // namespace

bool MessageHolds::RuleMatches(const Rule& rule, int from, int to, uint32_t group) const {
  if ((rule.message_groups & group) == 0) return false;
  const int target = rule.from_target ? from : to;
  const int other = rule.from_target ? to : from;
  return target == rule.target && rule.is_peer_affected[static_cast<size_t>(other)];
}

bool MessageHolds::AdmitOrHold(int from, int to, server::PeerMessage* message) {
  const MessageGroup group = GroupOf(*message);
  if (group == kVoteRequests && !may_campaign_[static_cast<size_t>(from)]) return false;
  bool should_deliver = !is_link_blocked_[from][to];
  for (const Rule& rule : rules_) {
    if (!RuleMatches(rule, from, to, group) || held_messages_.size() >= kMaxHeldMessages) continue;
    held_messages_.push_back({rule.from_target, to, server::PeerMessage(*message)});
    should_deliver = should_deliver && rule.also_delivers;
  }
  return should_deliver;
}

void MessageHolds::SetRule(const Rule& rule) {
  std::erase_if(rules_, [&](const Rule& old) { return old.from_target == rule.from_target; });
  rules_.push_back(rule);
}

std::vector<MessageHolds::HeldMessage> MessageHolds::Release(bool from_target) {
  std::erase_if(rules_, [&](const Rule& rule) { return rule.from_target == from_target; });
  const auto first_released =
      std::ranges::stable_partition(held_messages_, [&](const HeldMessage& held) {
        return held.from_target != from_target;
      }).begin();
  std::vector<HeldMessage> released(std::make_move_iterator(first_released),
                                    std::make_move_iterator(held_messages_.end()));
  held_messages_.erase(first_released, held_messages_.end());
  return released;
}

}  // namespace tidemark::simulation
