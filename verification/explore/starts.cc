#include "verification/explore/starts.h"

#include <algorithm>
#include <cstdint>
#include <deque>
#include <iterator>
#include <memory>
#include <optional>
#include <utility>
#include <variant>

#include "common/base/assert.h"
#include "verification/explore/commands.h"

namespace tidemark::explore {
namespace {

using raft::Stamp;

constexpr size_t kFirstOfStart = 50;  // requests that are made before the start

// A cluster in which nothing goes wrong: every message arrives, in order, and disks finish at once.
class Calm {
 public:
  Calm(const WorldOptions& options, const std::vector<DurableState>& disks) {
    for (size_t n = 0; n < options.nodes; ++n) {
      nodes_.emplace_back(n, options, disks[n]);
      Do(n, [](Node* node, StepOutput* out) { node->Start(out); });
    }
  }

  template <typename What>
  void Do(size_t n, What what) {
    StepOutput out;
    what(&nodes_[n], &out);
    while (nodes_[n].pending_steps() > 0) nodes_[n].Sync(&out);
    for (raft::Message& message : out.messages) queue_.push_back(std::move(message));
  }

  void DeliverOne() {
    TM_ASSERT(!queue_.empty());
    const raft::Message message = std::move(queue_.front());
    queue_.pop_front();
    const bool asks = std::holds_alternative<raft::RequestVote>(message.body);
    for (size_t n = 0; n < nodes_.size(); ++n) {
      if (NameOf(n) != message.header.to.id) continue;
      Do(n, [&](Node* node, StepOutput* out) {
        asks ? node->DeliverAfterSilence(message, out) : node->Deliver(message, out);
      });
    }
  }

  void DeliverAll() {
    while (!queue_.empty()) DeliverOne();
  }

  // Loses all messages that are under way.
  void LoseAll() { queue_.clear(); }

  // Replaces the node's disk by this one and restarts the node.
  void PutBack(size_t n, const WorldOptions& options, const DurableState& disk) {
    const StartCounts start_counts = nodes_[n].start_counts().Restarted();
    std::vector<Node> nodes;
    for (size_t i = 0; i < nodes_.size(); ++i) {
      if (i == n) {
        nodes.emplace_back(n, options, disk, start_counts);
      } else {
        nodes.push_back(nodes_[i]);
      }
    }
    nodes_.swap(nodes);
    Do(n, [](Node* node, StepOutput* out) { node->Start(out); });
  }

  const std::vector<Node>& nodes() const { return nodes_; }
  const std::deque<raft::Message>& queue() const { return queue_; }

 private:
  std::vector<Node> nodes_;
  std::deque<raft::Message> queue_;
};

Calm Bootstrapped(const WorldOptions& options) {
  Calm calm(options, std::vector<DurableState>(options.nodes));
  calm.Do(0, [](Node* node, StepOutput* out) { node->Bootstrap(out); });
  calm.DeliverAll();
  TM_ASSERT(calm.nodes()[0].raft().leads());
  return calm;
}

std::vector<DurableState> DisksOf(const Calm& calm) {
  std::vector<DurableState> disks;
  for (const Node& node : calm.nodes()) disks.push_back(node.disk());
  return disks;
}

raft::EntryRef EntryOf(uint64_t term, uint64_t index) {
  return std::make_shared<const raft::Entry>(
      raft::Entry{{Term(term), Index(index)}, raft::NoOp{Stamp(static_cast<uint32_t>(term))}});
}

World Figure8(const WorldOptions& options, WorldStore* world_store) {
  TM_ASSERT(options.nodes == 3);
  std::vector<DurableState> disks = DisksOf(Bootstrapped(options));
  disks[0].log.push_back(EntryOf(2, 2));
  disks[2].log.push_back(EntryOf(3, 2));
  for (DurableState& disk : disks) disk.hard_state = {Term(3), MemberOf(2)};
  disks[0].hard_state.voted_for = {};
  Calm calm(options, disks);
  calm.Do(0, [](Node* node, StepOutput* out) { node->TimeOut(out); });
  while (!calm.nodes()[0].raft().leads()) calm.DeliverOne();
  std::vector<raft::Message> in_flight;
  for (const raft::Message& message : calm.queue()) {
    const bool append = std::holds_alternative<raft::AppendEntries>(message.body);
    if (append) in_flight.push_back(message);
  }
  return world_store->Begin(calm.nodes(), in_flight);
}

World InFlight(const Calm& calm, WorldStore* world_store) {
  return world_store->Begin(calm.nodes(), {calm.queue().begin(), calm.queue().end()});
}

// Lets n1, which leads, send heartbeats until one is under way to each other node. The first
// heartbeat after entries that were acknowledged is omitted.
void SendHeartbeats(Calm* calm) {
  while (calm->queue().empty()) {
    calm->Do(0, [](Node* node, StepOutput* out) { node->Heartbeat(out); });
  }
}

World Heartbeats(const WorldOptions& options, WorldStore* world_store) {
  Calm calm = Bootstrapped(options);
  SendHeartbeats(&calm);
  return InFlight(calm, world_store);
}

World RestartedLeader(const WorldOptions& options, WorldStore* world_store) {
  Calm calm = Bootstrapped(options);
  SendHeartbeats(&calm);
  calm.PutBack(0, options, calm.nodes()[0].disk());
  return InFlight(calm, world_store);
}

// Lets n1 start an election at once, and n2 elect it, with everything else still under way.
World Reelected(const World& world, WorldStore* world_store) {
  constexpr uint32_t kVotes = 1u << 1;
  std::optional<World> elected;
  Successor next;
  world_store->ForEachSuccessor(world, &next, [&](const Successor& one) {
    const auto& [node, event, dropped, duplicated, synced] = one.trace_event;
    const bool found = node == 0 && event.action == Action::kElect && event.argument == kVotes;
    if (found) elected = one.world;
    return !found;
  });
  TM_ASSERT(elected.has_value());
  return *elected;
}

World ReelectedLeader(const WorldOptions& options, WorldStore* world_store) {
  return Reelected(Heartbeats(options, world_store), world_store);
}

World RestartedAndReelected(const WorldOptions& options, WorldStore* world_store) {
  return Reelected(RestartedLeader(options, world_store), world_store);
}

World PutBack(const WorldOptions& options, WorldStore* world_store) {
  Calm calm = Bootstrapped(options);
  const DurableState before = calm.nodes()[0].disk();
  calm.Do(0, [](Node* node, StepOutput* out) { node->Campaign(out); });
  // All nodes vote before the new leader's first message is delivered.
  for (size_t n = 1; n < options.nodes; ++n) calm.DeliverOne();
  for (size_t n = 1; n < options.nodes; ++n) calm.DeliverOne();
  TM_ASSERT(calm.nodes()[0].raft().leads());
  calm.LoseAll();
  SendHeartbeats(&calm);
  calm.PutBack(0, options, before);
  return InFlight(calm, world_store);
}

World Unbootstrapped(const WorldOptions& options, WorldStore* world_store) {
  return world_store->Begin(Calm(options, std::vector<DurableState>(options.nodes)).nodes(), {});
}

void AddLearner(size_t n, Calm* calm) {
  const protocol::ChangeMember add{
      .kind = protocol::ChangeMember::Kind::kAdd, .node = NameOf(n), .role = MemberRole::kLearner};
  calm->Do(0, [&](Node* node, StepOutput* out) {
    node->Propose(ChangeCommand(kFirstOfStart + n, add), out);
  });
  calm->DeliverAll();
  const auto joined = [&] {
    const raft::Raft& raft = calm->nodes()[0].raft();
    return raft.log().configuration()->Find(NameOf(n)) != nullptr &&
           calm->nodes()[n].raft().commit_index() == raft.log().last_index();
  };
  while (!joined()) {
    calm->Do(0, [](Node* node, StepOutput* out) { node->Heartbeat(out); });
    calm->DeliverAll();
  }
}

Calm WithLearners(const WorldOptions& options) {
  TM_ASSERT(options.members_change);
  Calm calm = Bootstrapped(options);
  calm.Do(0, [](Node* node, StepOutput* out) { node->Propose(Opening(), out); });
  calm.DeliverAll();
  for (size_t n = options.Founders(); n < options.nodes; ++n) AddLearner(n, &calm);
  return calm;
}

World Members(const WorldOptions& options, WorldStore* world_store) {
  return world_store->Begin(WithLearners(options).nodes(), {});
}

World Asked(const WorldOptions& options, WorldStore* world_store) {
  Calm calm = WithLearners(options);
  for (size_t i = 0; i < options.changes.size(); ++i) {
    calm.Do(0, [&](Node* node, StepOutput* out) {
      node->Propose(ChangeCommand(i, options.changes[i]), out);
    });
    calm.DeliverAll();
  }
  return world_store->Begin(calm.nodes(), {});
}

World BootstrappedWorld(const WorldOptions& options, WorldStore* world_store) {
  return world_store->Begin(Bootstrapped(options).nodes(), {});
}

World Restarted(const WorldOptions& options, WorldStore* world_store) {
  return world_store->Begin(Calm(options, DisksOf(Bootstrapped(options))).nodes(), {});
}

struct Start {
  const char* name;
  World (*make)(const WorldOptions& options, WorldStore* world_store);
};

constexpr Start kStarts[] = {
    {"bootstrapped", BootstrappedWorld},
    {"restarted", Restarted},
    {"figure8", Figure8},
    {"heartbeats", Heartbeats},
    {"restarted_leader", RestartedLeader},
    {"reelected", ReelectedLeader},
    {"restarted_and_reelected", RestartedAndReelected},
    {"put_back", PutBack},
    {"unbootstrapped", Unbootstrapped},
    {"members", Members},
    {"asked", Asked},
};

}  // namespace

std::vector<std::string> StartNames() {
  std::vector<std::string> names;
  for (const Start& start : kStarts) names.emplace_back(start.name);
  return names;
}

World StartOf(WorldStore* world_store) {
  const WorldOptions& options = world_store->model().options();
  TM_ASSERT(options.nodes >= 1 && options.nodes <= kMaxNodes);
  const auto* start = std::find_if(std::begin(kStarts), std::end(kStarts),
                                   [&](const Start& one) { return options.start == one.name; });
  TM_ASSERT(start != std::end(kStarts));
  return start->make(options, world_store);
}

}  // namespace tidemark::explore
