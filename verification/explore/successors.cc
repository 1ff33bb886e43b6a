// Finds everything that can happen next in a world.
#include <bit>

#include "verification/explore/world.h"

namespace tidemark::explore {

// Tries everything that can happen in one world. Each function returns whether to go on.
class SuccessorGenerator {
 public:
  SuccessorGenerator(WorldStore* world_store, const World& world, Successor* next,
                     SuccessorVisitor visit)
      : world_store_(*world_store), world_(world), next_(*next), visit_(visit) {}

  void Run() {
    for (size_t i = 0; i < world_.message_ids.size(); ++i) {
      // Two equal messages that are under way are one choice.
      const bool is_duplicate = i > 0 && world_.message_ids[i] == world_.message_ids[i - 1];
      if (!is_duplicate && !TryMessageEvents(i)) return;
    }
    for (size_t n = 0; n < world_store_.model_.options().node_count; ++n) {
      if (!TryNodeEvents(n)) return;
    }
  }

 private:
  bool HasBudget(Budget budget) const { return world_.budgets[budget] > 0; }

  bool TryMessageEvents(size_t i) {
    const uint32_t id = world_.message_ids[i];
    const MessageSummary& message = world_store_.model_.message(id);
    const Event deliver{Action::kDeliver, id};
    if (!TryDelivery(i, deliver)) return false;
    const NodeSummary& receiver = world_store_.model_.node(world_.node_state_ids[message.to]);
    if (message.asks_for_vote && receiver.is_sticky_follower &&
        !TryDelivery(i, {Action::kDeliverAfterSilence, id})) {
      return false;
    }
    if (message.answers_leader && receiver.is_leader && HasBudget(Budget::kLateAnswers) &&
        !TryLateDelivery(i)) {
      return false;
    }
    if (HasBudget(Budget::kDrops) && !TryDrop(i, message.to)) return false;
    if (!HasBudget(Budget::kDuplicates)) return true;
    BeginSuccessor({.node = message.to, .event = deliver, .was_duplicated = true});
    next_.world.budgets.Spend(Budget::kDuplicates);
    return StepAndVisit(message.to, deliver);
  }

  bool TryDelivery(size_t i, Event event) {
    const size_t to = world_store_.model_.message(world_.message_ids[i]).to;
    BeginSuccessor({.node = to, .event = event});
    RemoveMessage(i);
    return StepAndVisit(to, event);
  }

  bool TryLateDelivery(size_t i) {
    const Event event{Action::kDeliverTooLate, world_.message_ids[i]};
    const size_t to = world_store_.model_.message(world_.message_ids[i]).to;
    BeginSuccessor({.node = to, .event = event});
    RemoveMessage(i);
    next_.world.budgets.Spend(Budget::kLateAnswers);
    return StepAndVisit(to, event);
  }

  bool TryDrop(size_t i, size_t to) {
    BeginSuccessor(
        {.node = to, .event = {Action::kDeliver, world_.message_ids[i]}, .was_dropped = true});
    RemoveMessage(i);
    next_.world.budgets.Spend(Budget::kDrops);
    return visit_(next_);
  }

  bool TryNodeEvents(size_t n) {
    const NodeSummary& node = world_store_.model_.node(world_.node_state_ids[n]);
    if (node.pending_steps > 0 && !TryWithoutBudget(n, {Action::kSync})) return false;
    if (node.has_deadline && !TryWithBudget(n, Budget::kTimeouts, {Action::kTimeOut})) return false;
    if (node.has_deadline && HasBudget(Budget::kElections) && !TryElections(n)) return false;
    for (size_t surviving_records = 0; surviving_records <= node.pending_records;
         ++surviving_records) {
      const Event crash{Action::kCrash, static_cast<uint32_t>(surviving_records)};
      if (!TryWithBudget(n, Budget::kCrashes, crash)) return false;
    }
    if (!TryWithBudget(n, Budget::kWipes, {Action::kWipe})) return false;
    if (node.log.empty() && !TryWithBudget(n, Budget::kRequests, {Action::kBootstrap})) {
      return false;
    }
    return node.is_leader ? TryLeaderEvents(n) && TryAnswerFollower(n) : TryFollowerRead(n);
  }

  bool TryFollowerRead(size_t n) {
    if (!world_store_.model_.options().fast_reads) return true;
    const raft::Raft& raft = world_store_.model_.node(world_.node_state_ids[n]).node->raft();
    return !raft.follower_state() || TryWithBudget(n, Budget::kReads, {Action::kAskLeader});
  }

  bool TryAnswerFollower(size_t n) {
    const std::optional<uint32_t> asking_follower =
        world_store_.histories_[world_.history_id].history.asking_follower;
    if (!asking_follower ||
        world_store_.model_.node(*asking_follower).node->raft().leader() != NodeNameOf(n)) {
      return true;
    }
    return TryWithoutBudget(n, {Action::kAnswerFollower, *asking_follower});
  }

  bool TryLeaderEvents(size_t n) {
    const Event propose{Action::kPropose, world_.budgets[Budget::kWrites]};
    const bool is_transferring = world_store_.model_.node(world_.node_state_ids[n]).is_transferring;
    return TryWithBudget(n, Budget::kHeartbeats, {Action::kHeartbeat}) &&
           (is_transferring || TryWithBudget(n, Budget::kWrites, propose)) &&
           TryWithBudget(n, Budget::kReads, {Action::kRead}) &&
           (is_transferring || (TryTransfers(n) && TryMemberChanges(n)));
  }

  bool TryMemberChanges(size_t n) {
    for (uint32_t i = 0; i < world_store_.model_.options().member_changes.size(); ++i) {
      if (!TryWithBudget(n, Budget::kChanges, {Action::kChangeMembers, i})) return false;
    }
    return true;
  }

  bool TryTransfers(size_t n) {
    for (uint32_t to = 0; to < world_store_.model_.options().node_count; ++to) {
      if (to != n && !TryWithBudget(n, Budget::kTransfers, {Action::kTransfer, to})) return false;
    }
    return true;
  }

  // With each set of nodes that may elect it. More than half of the others are never needed.
  bool TryElections(size_t n) {
    const size_t node_count = world_store_.model_.options().node_count;
    for (uint32_t voters = 1; voters < 1u << node_count; ++voters) {
      const auto voter_count = static_cast<size_t>(std::popcount(voters));
      if ((voters >> n & 1) != 0 || voter_count > node_count / 2) continue;
      BeginSuccessor({.node = n, .event = {Action::kElect, voters}});
      next_.world.budgets.Spend(Budget::kElections);
      if (world_store_.Elect(n, voters, &next_) && !visit_(next_)) return false;
    }
    return true;
  }

  bool TryWithBudget(size_t n, Budget budget, Event event) {
    if (!HasBudget(budget)) return true;
    BeginSuccessor({.node = n, .event = event});
    next_.world.budgets.Spend(budget);
    return StepAndVisit(n, event);
  }

  bool TryWithoutBudget(size_t n, Event event) {
    BeginSuccessor({.node = n, .event = event});
    return StepAndVisit(n, event);
  }

  void BeginSuccessor(const TraceEvent& trace_event) {
    next_.trace_event = trace_event;
    next_.violation.reset();
    next_.world = world_;
  }

  void RemoveMessage(size_t i) {
    next_.world.message_ids.erase(next_.world.message_ids.begin() + i);
  }

  // If the step waits for the disk, there are two choices: the disk may also finish within the same
  // step. With that choice a given depth reaches further.
  bool StepAndVisit(size_t n, Event event) {
    if (world_store_.model_.options().instant_disks) {
      world_store_.TakeStepAndSync(n, event, &next_);
      return visit_(next_);
    }
    world_store_.TakeStep(n, event, &next_);
    if (!visit_(next_)) return false;
    const bool waits_for_disk =
        world_store_.model_.node(next_.world.node_state_ids[n]).pending_steps > 0;
    if (!waits_for_disk || event.action == Action::kSync || next_.violation) return true;
    next_.trace_event.was_synced = true;
    world_store_.TakeStep(n, {Action::kSyncAll}, &next_);
    return visit_(next_);
  }

  WorldStore& world_store_;
  const World& world_;
  Successor& next_;
  SuccessorVisitor visit_;
};

void WorldStore::ForEachSuccessor(const World& world, Successor* next, SuccessorVisitor visit) {
  SuccessorGenerator(this, world, next, visit).Run();
}

}  // namespace tidemark::explore
