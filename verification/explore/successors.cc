// Finds everything that can happen next in a world.
#include <bit>

#include "verification/explore/world.h"

namespace tidemark::explore {

// Tries everything that can happen in one world. Each function returns whether to go on.
class Branching {
 public:
  Branching(WorldStore* world_store, const World& world, Successor* next, Visit visit)
      : world_store_(*world_store), world_(world), next_(*next), visit_(visit) {}

  void Run() {
    for (size_t i = 0; i < world_.messages.size(); ++i) {
      // Two equal messages that are under way are one choice.
      const bool repeated = i > 0 && world_.messages[i] == world_.messages[i - 1];
      if (!repeated && !Message(i)) return;
    }
    for (size_t n = 0; n < world_store_.model_.options().nodes; ++n) {
      if (!Node(n)) return;
    }
  }

 private:
  bool Has(Budget budget) const { return world_.budgets[budget] > 0; }

  bool Message(size_t i) {
    const uint32_t id = world_.messages[i];
    const KnownMessage& message = world_store_.model_.message(id);
    const Event deliver{Action::kDeliver, id};
    if (!Arrive(i, deliver)) return false;
    const KnownNode& to = world_store_.model_.node(world_.nodes[message.to]);
    if (message.asks_for_vote && to.sticky_follower &&
        !Arrive(i, {Action::kDeliverAfterSilence, id})) {
      return false;
    }
    if (message.answers_leader && to.leads && Has(Budget::kLateAnswers) && !ArriveTooLate(i)) {
      return false;
    }
    if (Has(Budget::kDrops) && !Drop(i, message.to)) return false;
    if (!Has(Budget::kDuplicates)) return true;
    Begin({.node = message.to, .event = deliver, .duplicated = true});
    next_.world.budgets.Spend(Budget::kDuplicates);
    return Step(message.to, deliver);
  }

  bool Arrive(size_t i, Event event) {
    const size_t to = world_store_.model_.message(world_.messages[i]).to;
    Begin({.node = to, .event = event});
    Remove(i);
    return Step(to, event);
  }

  bool ArriveTooLate(size_t i) {
    const Event event{Action::kDeliverTooLate, world_.messages[i]};
    const size_t to = world_store_.model_.message(world_.messages[i]).to;
    Begin({.node = to, .event = event});
    Remove(i);
    next_.world.budgets.Spend(Budget::kLateAnswers);
    return Step(to, event);
  }

  bool Drop(size_t i, size_t to) {
    Begin({.node = to, .event = {Action::kDeliver, world_.messages[i]}, .dropped = true});
    Remove(i);
    next_.world.budgets.Spend(Budget::kDrops);
    return visit_(next_);
  }

  bool Node(size_t n) {
    const KnownNode& node = world_store_.model_.node(world_.nodes[n]);
    if (node.pending_steps > 0 && !Free(n, {Action::kSync})) return false;
    if (node.has_deadline && !Spend(n, Budget::kTimeouts, {Action::kTimeOut})) return false;
    if (node.has_deadline && Has(Budget::kElections) && !Elections(n)) return false;
    for (size_t surviving = 0; surviving <= node.pending_records; ++surviving) {
      const Event crash{Action::kCrash, static_cast<uint32_t>(surviving)};
      if (!Spend(n, Budget::kCrashes, crash)) return false;
    }
    if (!Spend(n, Budget::kWipes, {Action::kWipe})) return false;
    if (node.log.empty() && !Spend(n, Budget::kRequests, {Action::kBootstrap})) return false;
    return node.leads ? Lead(n) && Answer(n) : Ask(n);
  }

  bool Ask(size_t n) {
    if (!world_store_.model_.options().fast_reads) return true;
    const raft::Raft& raft = world_store_.model_.node(world_.nodes[n]).node->raft();
    return !raft.follower_state() || Spend(n, Budget::kReads, {Action::kAsk});
  }

  bool Answer(size_t n) {
    const std::optional<uint32_t> asker = world_store_.pasts_[world_.past].past.asker;
    if (!asker || world_store_.model_.node(*asker).node->raft().leader() != NameOf(n)) return true;
    return Free(n, {Action::kAnswer, *asker});
  }

  bool Lead(size_t n) {
    const Event propose{Action::kPropose, world_.budgets[Budget::kWrites]};
    const bool transfers = world_store_.model_.node(world_.nodes[n]).transfers;
    return Spend(n, Budget::kHeartbeats, {Action::kHeartbeat}) &&
           (transfers || Spend(n, Budget::kWrites, propose)) &&
           Spend(n, Budget::kReads, {Action::kRead}) && (transfers || (Transfers(n) && Changes(n)));
  }

  bool Changes(size_t n) {
    for (uint32_t i = 0; i < world_store_.model_.options().changes.size(); ++i) {
      if (!Spend(n, Budget::kChanges, {Action::kChange, i})) return false;
    }
    return true;
  }

  bool Transfers(size_t n) {
    for (uint32_t to = 0; to < world_store_.model_.options().nodes; ++to) {
      if (to != n && !Spend(n, Budget::kTransfers, {Action::kTransfer, to})) return false;
    }
    return true;
  }

  // With each set of nodes that may elect it. More than half of the others are never needed.
  bool Elections(size_t n) {
    const size_t nodes = world_store_.model_.options().nodes;
    for (uint32_t voters = 1; voters < 1u << nodes; ++voters) {
      const auto count = static_cast<size_t>(std::popcount(voters));
      if ((voters >> n & 1) != 0 || count > nodes / 2) continue;
      Begin({.node = n, .event = {Action::kElect, voters}});
      next_.world.budgets.Spend(Budget::kElections);
      if (world_store_.Elect(n, voters, &next_) && !visit_(next_)) return false;
    }
    return true;
  }

  bool Spend(size_t n, Budget budget, Event event) {
    if (!Has(budget)) return true;
    Begin({.node = n, .event = event});
    next_.world.budgets.Spend(budget);
    return Step(n, event);
  }

  bool Free(size_t n, Event event) {
    Begin({.node = n, .event = event});
    return Step(n, event);
  }

  void Begin(const TraceEvent& trace_event) {
    next_.trace_event = trace_event;
    next_.violation.reset();
    next_.world = world_;
  }

  void Remove(size_t i) { next_.world.messages.erase(next_.world.messages.begin() + i); }

  // If the step waits for the disk, there are two choices: the disk may also finish within the same
  // step. With that choice a given depth reaches further.
  bool Step(size_t n, Event event) {
    if (world_store_.model_.options().instant_disks) {
      world_store_.TakeStepAndSync(n, event, &next_);
      return visit_(next_);
    }
    world_store_.TakeStep(n, event, &next_);
    if (!visit_(next_)) return false;
    const bool waits = world_store_.model_.node(next_.world.nodes[n]).pending_steps > 0;
    if (!waits || event.action == Action::kSync || next_.violation) return true;
    next_.trace_event.synced = true;
    world_store_.TakeStep(n, {Action::kSyncAll}, &next_);
    return visit_(next_);
  }

  WorldStore& world_store_;
  const World& world_;
  Successor& next_;
  Visit visit_;
};

void WorldStore::ForEachSuccessor(const World& world, Successor* next, Visit visit) {
  Branching(this, world, next, visit).Run();
}

}  // namespace tidemark::explore
