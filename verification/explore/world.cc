#include "verification/explore/world.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "common/base/assert.h"
#include "verification/explore/digest.h"

namespace tidemark::explore {

World WorldStore::MakeWorld(const std::vector<Node>& nodes,
                            const std::vector<raft::Message>& in_flight) {
  World world;
  world.budgets = model_.options().budgets;
  for (size_t n = 0; n < nodes.size(); ++n) world.node_state_ids[n] = model_.Intern(nodes[n]);
  for (const raft::Message& message : in_flight) AddMessage(model_.Intern(message), &world);
  world.history_id = InternHistory(ExecutionHistory());
  std::optional<check::Violation> violation;
  for (size_t n = 0; n < nodes.size(); ++n) {
    UpdateHistory(n, model_.node(world.node_state_ids[n]), {}, false, &world, &violation);
  }
  TM_ASSERT(!violation);
  return world;
}

void WorldStore::TakeStep(size_t node, Event event, Successor* successor) {
  World& world = successor->world;
  const uint32_t previous_state_id = world.node_state_ids[node];
  const StepResult& step = model_.StepOf(previous_state_id, event);
  world.node_state_ids[node] = step.node;
  for (const uint32_t message : step.sent_messages) AddMessage(message, &world);
  if (step.violation != nullptr) {
    successor->violation = *step.violation;
    return;
  }
  if (event.action == Action::kAskLeader || event.action == Action::kAnswerFollower) {
    ExecutionHistory history = histories_[world.history_id].history;
    history.asking_follower =
        event.action == Action::kAskLeader ? std::optional(previous_state_id) : std::nullopt;
    history.asking_follower_fingerprint = model_.node(previous_state_id).fingerprint;
    world.history_id = InternHistory(std::move(history));
  }
  const bool begins_read = event.action == Action::kRead || event.action == Action::kAskLeader;
  if (begins_read || MayAffectRules(model_.node(previous_state_id), model_.node(step.node), step)) {
    UpdateHistory(node, model_.node(previous_state_id), step, begins_read, &world,
                  &successor->violation);
  }
}

void WorldStore::TakeStepAndSync(size_t node, Event event, Successor* successor) {
  TakeStep(node, event, successor);
  if (successor->violation ||
      model_.node(successor->world.node_state_ids[node]).pending_steps == 0) {
    return;
  }
  TakeStep(node, {Action::kSyncAll}, successor);
}

void WorldStore::UpdateHistory(size_t stepped_node, const NodeSummary& before,
                               const StepResult& step, bool begins_read, World* world,
                               std::optional<check::Violation>* violation) {
  std::array<const NodeSummary*, kMaxNodes> nodes = {};
  for (size_t n = 0; n < model_.options().node_count; ++n) {
    nodes[n] = &model_.node(world->node_state_ids[n]);
  }
  ExecutionHistory history = histories_[world->history_id].history;
  if (begins_read) history.committed_at_last_read = history.committed_entries.size();
  *violation =
      explore::RecordAndCheckStep(model_.options(), {nodes.data(), model_.options().node_count},
                                  stepped_node, before, step, &history);
  world->history_id = InternHistory(std::move(history));
}

uint32_t WorldStore::InternHistory(ExecutionHistory history) {
  const uint64_t fingerprint = history.Fingerprint();
  return histories_.Intern(fingerprint,
                           [&] { return InternedHistory{std::move(history), fingerprint}; });
}

void WorldStore::AddMessage(uint32_t message, World* world) const {
  const auto by_fingerprint = [this](uint32_t a, uint32_t b) {
    return model_.message(a).fingerprint < model_.message(b).fingerprint;
  };
  auto& messages = world->message_ids;
  messages.insert(std::ranges::upper_bound(messages, message, by_fingerprint), message);
}

uint64_t WorldStore::Fingerprint(const World& world) const {
  Digest digest;
  for (size_t n = 0; n < model_.options().node_count; ++n) {
    digest.Add(model_.node(world.node_state_ids[n]).fingerprint);
  }
  digest.Add(world.budgets.word()).Add(histories_[world.history_id].fingerprint);
  for (const uint32_t message : world.message_ids) digest.Add(model_.message(message).fingerprint);
  return digest.value();
}

}  // namespace tidemark::explore
