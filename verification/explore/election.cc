// The parts of WorldStore that need steps of several nodes: electing a leader within one step, and
// checking that a world recovers once nothing goes wrong any more.
#include <algorithm>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "common/base/concat.h"
#include "verification/explore/world.h"

namespace tidemark::explore {
namespace {

// Each message is delivered once and causes at most a few others, and there is one heartbeat in
// each turn. A leader that nobody answers steps down after ten, unless its timeouts have grown.
constexpr int kMaxDeliveries = 500;
constexpr int kTurns = 60;

bool IsRequest(const raft::Message& message, const raft::Raft& candidate) {
  const auto* request = std::get_if<raft::RequestVote>(&message.body);
  return request != nullptr && message.header.from == candidate.self() &&
         request->term == candidate.term() &&
         request->election_kind == raft::ElectionKind::kElection;
}

bool IsVote(const raft::Message& message, const raft::Raft& voter, const raft::Raft& candidate) {
  const auto* vote = std::get_if<raft::Vote>(&message.body);
  return vote != nullptr && message.header.from == voter.self() &&
         message.header.to == candidate.self() && vote->asked_term == candidate.term();
}

}  // namespace

// Removes the messages under way that `matches` accepts, and returns them.
template <typename Matches>
std::vector<uint32_t> WorldStore::TakeMessages(World* world, Matches matches) {
  std::vector<uint32_t> taken;
  const auto take = [&](uint32_t id) {
    if (!matches(model_.message(id).message)) return false;
    taken.push_back(id);
    return true;
  };
  world->messages.erase(std::remove_if(world->messages.begin(), world->messages.end(), take),
                        world->messages.end());
  return taken;
}

// Returns false if the `voters` do not elect `candidate`, or not all of them are needed. Stops
// early at a violation, and then returns true.
bool WorldStore::Elect(size_t candidate, uint32_t voters, Successor* next) {
  const auto raft = [&]() -> const raft::Raft& {
    return model_.node(next->world.nodes[candidate]).node->raft();
  };
  TakeStepAndSync(candidate, {Action::kCampaign}, next);
  if (next->violation) return true;
  const std::vector<uint32_t> requests = TakeMessages(
      &next->world, [&](const raft::Message& message) { return IsRequest(message, raft()); });
  for (const uint32_t request : requests) {
    const size_t voter = model_.message(request).to;
    if ((voters >> voter & 1) == 0) continue;
    if (raft().leads() || !Vote(candidate, voter, request, next)) return false;
    if (next->violation) return true;
    voters &= ~(1u << voter);
  }
  return voters == 0 && raft().leads();
}

// Returns false if `voter` does not answer `request`.
bool WorldStore::Vote(size_t candidate, size_t voter, uint32_t request, Successor* next) {
  TakeStepAndSync(voter, {Action::kDeliverAfterSilence, request}, next);
  if (next->violation) return true;
  const auto raft_of = [&](size_t n) -> const raft::Raft& {
    return model_.node(next->world.nodes[n]).node->raft();
  };
  const std::vector<uint32_t> votes = TakeMessages(&next->world, [&](const raft::Message& message) {
    return IsVote(message, raft_of(voter), raft_of(candidate));
  });
  if (votes.empty()) return false;
  TakeStepAndSync(candidate, {Action::kDeliver, votes.back()}, next);
  return true;
}

std::optional<check::Violation> WorldStore::CheckRecovery(const World& world) {
  const size_t nobody = model_.options().nodes;
  if (!model_.options().members_change) return CheckRecoveryWithout(nobody, world);
  for (size_t absent = 0; absent <= nobody; ++absent) {
    if (!CanDoWithout(absent, world)) continue;
    if (auto broken = CheckRecoveryWithout(absent, world)) return broken;
  }
  return std::nullopt;
}

// Returns whether the others are a majority in each configuration that may be in force: the last
// committed one, and those after it in any log. A node that has lost its disk has no vote.
bool WorldStore::CanDoWithout(size_t absent, const World& world) const {
  const auto counts = [&](size_t n, Incarnation incarnation) {
    return n != absent && model_.node(world.nodes[n]).incarnation == incarnation;
  };
  const std::vector<Past::Committed>& committed = pasts_[world.past].past.committed;
  for (size_t n = 0; n < model_.options().nodes; ++n) {
    const KnownNode& node = model_.node(world.nodes[n]);
    const bool knows =
        committed.empty() || (node.log.size() >= committed.size() &&
                              node.log[committed.size() - 1].chain == committed.back().chain);
    for (size_t i = 0; i < node.quorum_rule.size(); ++i) {
      const bool is_last = i + 1 == node.quorum_rule.size();
      const bool replaced = !is_last && node.quorum_rule[i + 1].index <= committed.size();
      if (knows && !replaced && !IsMajority(node.quorum_rule[i], counts)) return false;
    }
  }
  return true;
}

std::optional<check::Violation> WorldStore::CheckRecoveryWithout(size_t absent,
                                                                 const World& world) {
  const size_t nodes = model_.options().nodes;
  Successor next{world, {}, {}};
  for (size_t n = 0; n < nodes; ++n) TakeStepAndSync(n, {Action::kSyncAll}, &next);
  size_t waits_longest = 0;
  for (int turn = 0; turn < kTurns; ++turn) {
    if (!DeliverAll(absent, &next)) break;
    if (HasRecovered(absent, next.world)) return std::nullopt;
    if (const auto leader = LatestLeader(absent, next.world)) {
      TakeStepAndSync(*leader, {Action::kHeartbeat}, &next);
      continue;
    }
    if (waits_longest != absent) TakeTurn(waits_longest, &next);
    waits_longest = (waits_longest + 1) % nodes;
  }
  if (next.violation) return next.violation;
  const std::string but =
      absent == nodes ? "" : Concat(", except that ", NameOf(absent), " is down");
  return check::Violation{
      "Recovery", Concat("from here on no node can lead and commit, although nothing fails", but)};
}

bool WorldStore::DeliverAll(size_t absent, Successor* next) {
  for (int i = 0; i < kMaxDeliveries; ++i) {
    if (next->violation) return false;
    if (next->world.messages.empty()) return true;
    const uint32_t id = next->world.messages.front();
    next->world.messages.erase(next->world.messages.begin());
    const KnownMessage& message = model_.message(id);
    if (message.to == absent) continue;
    const bool silence =
        message.asks_for_vote && model_.node(next->world.nodes[message.to]).sticky_follower;
    TakeStepAndSync(message.to, {silence ? Action::kDeliverAfterSilence : Action::kDeliver, id},
                    next);
  }
  return false;
}

// If a node is absent, the members need not become those that operators want, but the change that
// was under way must end.
bool WorldStore::HasRecovered(size_t absent, const World& world) const {
  const std::optional<size_t> leader = LatestLeader(absent, world);
  if (!leader) return false;
  const KnownNode& node = model_.node(world.nodes[*leader]);
  if (node.commit < node.log.size()) return false;
  if (!model_.options().members_change) return true;
  const QuorumRule& quorum_rule = node.quorum_rule.back();
  const bool votes = quorum_rule.voters[*leader] == node.incarnation;
  return absent == model_.options().nodes ? node.settled : votes && !quorum_rule.former;
}

std::optional<size_t> WorldStore::LatestLeader(size_t absent, const World& world) const {
  std::optional<size_t> latest;
  for (size_t n = 0; n < model_.options().nodes; ++n) {
    const KnownNode& node = model_.node(world.nodes[n]);
    if (n == absent || !node.leads) continue;
    if (!latest || node.term > model_.node(world.nodes[*latest]).term) latest = n;
  }
  return latest;
}

// Lets a node do what it does after waiting long enough.
void WorldStore::TakeTurn(size_t n, Successor* next) {
  const KnownNode& node = model_.node(next->world.nodes[n]);
  if (node.log.empty()) return TakeStepAndSync(n, {Action::kBootstrap}, next);
  if (node.has_deadline) TakeStepAndSync(n, {Action::kTimeOut}, next);
}

}  // namespace tidemark::explore
