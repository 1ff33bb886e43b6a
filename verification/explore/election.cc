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
constexpr int kMaxRecoveryTurns = 60;

bool IsVoteRequestFrom(const raft::Message& message, const raft::Raft& candidate) {
  const auto* request = std::get_if<raft::RequestVote>(&message.body);
  return request != nullptr && message.header.from == candidate.self() &&
         request->term == candidate.term() &&
         request->election_kind == raft::ElectionKind::kElection;
}

bool IsVoteFor(const raft::Message& message, const raft::Raft& voter, const raft::Raft& candidate) {
  const auto* vote = std::get_if<raft::Vote>(&message.body);
  return vote != nullptr && message.header.from == voter.self() &&
         message.header.to == candidate.self() && vote->request_term == candidate.term();
}

}  // namespace

// Removes the messages under way that `matches` accepts, and returns them.
template <typename Matches>
std::vector<uint32_t> WorldStore::TakeMessages(World* world, Matches matches) {
  std::vector<uint32_t> taken_ids;
  const auto take_if_matching = [&](uint32_t id) {
    if (!matches(model_.message(id).message)) return false;
    taken_ids.push_back(id);
    return true;
  };
  world->message_ids.erase(
      std::remove_if(world->message_ids.begin(), world->message_ids.end(), take_if_matching),
      world->message_ids.end());
  return taken_ids;
}

// Returns false if the `voters` do not elect `candidate`, or not all of them are needed. Stops
// early at a violation, and then returns true.
bool WorldStore::Elect(size_t candidate, uint32_t voters, Successor* successor) {
  const auto raft = [&]() -> const raft::Raft& {
    return model_.node(successor->world.node_state_ids[candidate]).node->raft();
  };
  TakeStepAndSync(candidate, {Action::kCampaign}, successor);
  if (successor->violation) return true;
  const std::vector<uint32_t> requests = TakeMessages(
      &successor->world,
      [&](const raft::Message& message) { return IsVoteRequestFrom(message, raft()); });
  for (const uint32_t request : requests) {
    const size_t voter = model_.message(request).to;
    if ((voters >> voter & 1) == 0) continue;
    if (raft().is_leader() || !ExchangeVote(candidate, voter, request, successor)) return false;
    if (successor->violation) return true;
    voters &= ~(1u << voter);
  }
  return voters == 0 && raft().is_leader();
}

// Returns false if `voter` does not answer `request`.
bool WorldStore::ExchangeVote(size_t candidate, size_t voter, uint32_t request,
                              Successor* successor) {
  TakeStepAndSync(voter, {Action::kDeliverAfterSilence, request}, successor);
  if (successor->violation) return true;
  const auto raft_of = [&](size_t n) -> const raft::Raft& {
    return model_.node(successor->world.node_state_ids[n]).node->raft();
  };
  const std::vector<uint32_t> votes =
      TakeMessages(&successor->world, [&](const raft::Message& message) {
        return IsVoteFor(message, raft_of(voter), raft_of(candidate));
      });
  if (votes.empty()) return false;
  TakeStepAndSync(candidate, {Action::kDeliver, votes.back()}, successor);
  return true;
}

std::optional<check::Violation> WorldStore::CheckRecovery(const World& world) {
  const size_t no_absent_node = model_.options().node_count;
  if (!model_.options().has_member_changes) return CheckRecoveryWithout(no_absent_node, world);
  for (size_t absent_node = 0; absent_node <= no_absent_node; ++absent_node) {
    if (!HasQuorumWithout(absent_node, world)) continue;
    if (auto violation = CheckRecoveryWithout(absent_node, world)) return violation;
  }
  return std::nullopt;
}

// Returns whether the others are a majority in each configuration that may be in force: the last
// committed one, and those after it in any log. A node that has lost its disk has no vote.
bool WorldStore::HasQuorumWithout(size_t absent_node, const World& world) const {
  const auto is_available = [&](size_t n, Incarnation incarnation) {
    return n != absent_node && model_.node(world.node_state_ids[n]).incarnation == incarnation;
  };
  const std::vector<ExecutionHistory::CommittedEntry>& committed =
      histories_[world.history_id].history.committed_entries;
  for (size_t n = 0; n < model_.options().node_count; ++n) {
    const NodeSummary& node = model_.node(world.node_state_ids[n]);
    const bool has_committed_prefix =
        committed.empty() ||
        (node.log.size() >= committed.size() &&
         node.log[committed.size() - 1].prefix_hash == committed.back().prefix_hash);
    for (size_t i = 0; i < node.quorum_rules.size(); ++i) {
      const bool is_last = i + 1 == node.quorum_rules.size();
      const bool is_superseded = !is_last && node.quorum_rules[i + 1].index <= committed.size();
      if (has_committed_prefix && !is_superseded &&
          !IsMajority(node.quorum_rules[i], is_available)) {
        return false;
      }
    }
  }
  return true;
}

std::optional<check::Violation> WorldStore::CheckRecoveryWithout(size_t absent_node,
                                                                 const World& world) {
  const size_t node_count = model_.options().node_count;
  Successor successor{world, {}, {}};
  for (size_t n = 0; n < node_count; ++n) TakeStepAndSync(n, {Action::kSyncAll}, &successor);
  size_t next_to_time_out = 0;
  for (int turn = 0; turn < kMaxRecoveryTurns; ++turn) {
    if (!DeliverAll(absent_node, &successor)) break;
    if (HasRecovered(absent_node, successor.world)) return std::nullopt;
    if (const auto leader = LatestLeader(absent_node, successor.world)) {
      TakeStepAndSync(*leader, {Action::kHeartbeat}, &successor);
      continue;
    }
    if (next_to_time_out != absent_node) FireTimeout(next_to_time_out, &successor);
    next_to_time_out = (next_to_time_out + 1) % node_count;
  }
  if (successor.violation) return successor.violation;
  const std::string exception_text =
      absent_node == node_count ? ""
                                : Concat(", except that ", NodeNameOf(absent_node), " is down");
  return check::Violation{
      "Recovery",
      Concat("from here on no node can lead and commit, although nothing fails", exception_text)};
}

bool WorldStore::DeliverAll(size_t absent_node, Successor* successor) {
  for (int i = 0; i < kMaxDeliveries; ++i) {
    if (successor->violation) return false;
    if (successor->world.message_ids.empty()) return true;
    const uint32_t id = successor->world.message_ids.front();
    successor->world.message_ids.erase(successor->world.message_ids.begin());
    const MessageSummary& message = model_.message(id);
    if (message.to == absent_node) continue;
    const bool needs_leader_silence =
        message.asks_for_vote &&
        model_.node(successor->world.node_state_ids[message.to]).is_sticky_follower;
    TakeStepAndSync(message.to,
                    {needs_leader_silence ? Action::kDeliverAfterSilence : Action::kDeliver, id},
                    successor);
  }
  return false;
}

// If a node is absent, the members need not become the target membership, but the change that was
// under way must end.
bool WorldStore::HasRecovered(size_t absent_node, const World& world) const {
  const std::optional<size_t> leader = LatestLeader(absent_node, world);
  if (!leader) return false;
  const NodeSummary& node = model_.node(world.node_state_ids[*leader]);
  if (node.commit_index < node.log.size()) return false;
  if (!model_.options().has_member_changes) return true;
  const QuorumRule& quorum_rule = node.quorum_rules.back();
  const bool leader_is_voter = quorum_rule.voters[*leader] == node.incarnation;
  return absent_node == model_.options().node_count ? node.has_target_members
                                                    : leader_is_voter && !quorum_rule.former_voters;
}

std::optional<size_t> WorldStore::LatestLeader(size_t absent_node, const World& world) const {
  std::optional<size_t> latest_leader;
  for (size_t n = 0; n < model_.options().node_count; ++n) {
    const NodeSummary& node = model_.node(world.node_state_ids[n]);
    if (n == absent_node || !node.is_leader) continue;
    if (!latest_leader || node.term > model_.node(world.node_state_ids[*latest_leader]).term) {
      latest_leader = n;
    }
  }
  return latest_leader;
}

// Lets a node do what it does after waiting long enough.
void WorldStore::FireTimeout(size_t n, Successor* successor) {
  const NodeSummary& node = model_.node(successor->world.node_state_ids[n]);
  if (node.log.empty()) return TakeStepAndSync(n, {Action::kBootstrap}, successor);
  if (node.has_deadline) TakeStepAndSync(n, {Action::kTimeOut}, successor);
}

}  // namespace tidemark::explore
