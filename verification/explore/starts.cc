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

using raft::TermStamp;

constexpr size_t kFirstSetupChange = 50;  // requests that are made before the start

// A cluster in which nothing goes wrong: every message arrives, in order, and disks finish at once.
class FaultFreeCluster {
 public:
  FaultFreeCluster(const WorldOptions& options, const std::vector<DurableState>& disks) {
    for (size_t n = 0; n < options.node_count; ++n) {
      nodes_.emplace_back(n, options, disks[n]);
      StepAndSync(n, [](Node* node, StepOutput* out) { node->Start(out); });
    }
  }

  template <typename Callback>
  void StepAndSync(size_t n, Callback action) {
    StepOutput out;
    action(&nodes_[n], &out);
    while (nodes_[n].pending_steps() > 0) nodes_[n].Sync(&out);
    for (raft::Message& message : out.messages) queue_.push_back(std::move(message));
  }

  void DeliverOne() {
    TM_ASSERT(!queue_.empty());
    const raft::Message message = std::move(queue_.front());
    queue_.pop_front();
    const bool is_vote_request = std::holds_alternative<raft::RequestVote>(message.body);
    for (size_t n = 0; n < nodes_.size(); ++n) {
      if (NodeNameOf(n) != message.header.to.id) continue;
      StepAndSync(n, [&](Node* node, StepOutput* out) {
        is_vote_request ? node->DeliverAfterSilence(message, out) : node->Deliver(message, out);
      });
    }
  }

  void DeliverAll() {
    while (!queue_.empty()) DeliverOne();
  }

  // Loses all messages that are under way.
  void DropAllMessages() { queue_.clear(); }

  // Replaces the node's disk by this one and restarts the node.
  void RestartWithDisk(size_t n, const WorldOptions& options, const DurableState& disk) {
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
    StepAndSync(n, [](Node* node, StepOutput* out) { node->Start(out); });
  }

  const std::vector<Node>& nodes() const { return nodes_; }
  const std::deque<raft::Message>& queue() const { return queue_; }

 private:
  std::vector<Node> nodes_;
  std::deque<raft::Message> queue_;
};

FaultFreeCluster BootstrapCluster(const WorldOptions& options) {
  FaultFreeCluster cluster(options, std::vector<DurableState>(options.node_count));
  cluster.StepAndSync(0, [](Node* node, StepOutput* out) { node->Bootstrap(out); });
  cluster.DeliverAll();
  TM_ASSERT(cluster.nodes()[0].raft().is_leader());
  return cluster;
}

std::vector<DurableState> DisksOf(const FaultFreeCluster& cluster) {
  std::vector<DurableState> disks;
  for (const Node& node : cluster.nodes()) disks.push_back(node.disk());
  return disks;
}

raft::EntryRef EntryOf(uint64_t term, uint64_t index) {
  return std::make_shared<const raft::Entry>(
      raft::Entry{{Term(term), Index(index)}, raft::NoOp{TermStamp(static_cast<uint32_t>(term))}});
}

World Figure8Start(const WorldOptions& options, WorldStore* world_store) {
  TM_ASSERT(options.node_count == 3);
  std::vector<DurableState> disks = DisksOf(BootstrapCluster(options));
  disks[0].log.push_back(EntryOf(2, 2));
  disks[2].log.push_back(EntryOf(3, 2));
  for (DurableState& disk : disks) disk.hard_state = {Term(3), MemberOf(2)};
  disks[0].hard_state.voted_for = {};
  FaultFreeCluster cluster(options, disks);
  cluster.StepAndSync(0, [](Node* node, StepOutput* out) { node->TimeOut(out); });
  while (!cluster.nodes()[0].raft().is_leader()) cluster.DeliverOne();
  std::vector<raft::Message> in_flight;
  for (const raft::Message& message : cluster.queue()) {
    const bool is_append = std::holds_alternative<raft::AppendEntries>(message.body);
    if (is_append) in_flight.push_back(message);
  }
  return world_store->MakeWorld(cluster.nodes(), in_flight);
}

World WorldWithQueuedMessages(const FaultFreeCluster& cluster, WorldStore* world_store) {
  return world_store->MakeWorld(cluster.nodes(), {cluster.queue().begin(), cluster.queue().end()});
}

// Lets n1, which leads, send heartbeats until one is under way to each other node. The first
// heartbeat after entries that were acknowledged is omitted.
void SendHeartbeats(FaultFreeCluster* cluster) {
  while (cluster->queue().empty()) {
    cluster->StepAndSync(0, [](Node* node, StepOutput* out) { node->SendHeartbeat(out); });
  }
}

World HeartbeatsStart(const WorldOptions& options, WorldStore* world_store) {
  FaultFreeCluster cluster = BootstrapCluster(options);
  SendHeartbeats(&cluster);
  return WorldWithQueuedMessages(cluster, world_store);
}

World RestartedLeaderStart(const WorldOptions& options, WorldStore* world_store) {
  FaultFreeCluster cluster = BootstrapCluster(options);
  SendHeartbeats(&cluster);
  cluster.RestartWithDisk(0, options, cluster.nodes()[0].disk());
  return WorldWithQueuedMessages(cluster, world_store);
}

// Lets n1 start an election at once, and n2 elect it, with everything else still under way.
World Reelect(const World& world, WorldStore* world_store) {
  constexpr uint32_t kVotersMask = 1u << 1;
  std::optional<World> elected_world;
  Successor next;
  world_store->ForEachSuccessor(world, &next, [&](const Successor& successor) {
    const auto& [node, event, dropped, duplicated, synced] = successor.trace_event;
    const bool is_match =
        node == 0 && event.action == Action::kElect && event.argument == kVotersMask;
    if (is_match) elected_world = successor.world;
    return !is_match;
  });
  TM_ASSERT(elected_world.has_value());
  return *elected_world;
}

World ReelectedStart(const WorldOptions& options, WorldStore* world_store) {
  return Reelect(HeartbeatsStart(options, world_store), world_store);
}

World RestartedAndReelectedStart(const WorldOptions& options, WorldStore* world_store) {
  return Reelect(RestartedLeaderStart(options, world_store), world_store);
}

World RolledBackLeaderStart(const WorldOptions& options, WorldStore* world_store) {
  FaultFreeCluster cluster = BootstrapCluster(options);
  const DurableState disk_before_election = cluster.nodes()[0].disk();
  cluster.StepAndSync(0, [](Node* node, StepOutput* out) { node->Campaign(out); });
  // All nodes vote before the new leader's first message is delivered.
  for (size_t n = 1; n < options.node_count; ++n) cluster.DeliverOne();
  for (size_t n = 1; n < options.node_count; ++n) cluster.DeliverOne();
  TM_ASSERT(cluster.nodes()[0].raft().is_leader());
  cluster.DropAllMessages();
  SendHeartbeats(&cluster);
  cluster.RestartWithDisk(0, options, disk_before_election);
  return WorldWithQueuedMessages(cluster, world_store);
}

World UnbootstrappedStart(const WorldOptions& options, WorldStore* world_store) {
  return world_store->MakeWorld(
      FaultFreeCluster(options, std::vector<DurableState>(options.node_count)).nodes(), {});
}

void AddLearner(size_t n, FaultFreeCluster* cluster) {
  const protocol::ChangeMember add{.kind = protocol::ChangeMember::Kind::kAdd,
                                   .node = NodeNameOf(n),
                                   .role = MemberRole::kLearner};
  cluster->StepAndSync(0, [&](Node* node, StepOutput* out) {
    node->Propose(ChangeCommand(kFirstSetupChange + n, add), out);
  });
  cluster->DeliverAll();
  const auto has_joined = [&] {
    const raft::Raft& raft = cluster->nodes()[0].raft();
    return raft.log().configuration()->Find(NodeNameOf(n)) != nullptr &&
           cluster->nodes()[n].raft().commit_index() == raft.log().last_index();
  };
  while (!has_joined()) {
    cluster->StepAndSync(0, [](Node* node, StepOutput* out) { node->SendHeartbeat(out); });
    cluster->DeliverAll();
  }
}

FaultFreeCluster ClusterWithLearners(const WorldOptions& options) {
  TM_ASSERT(options.has_member_changes);
  FaultFreeCluster cluster = BootstrapCluster(options);
  cluster.StepAndSync(
      0, [](Node* node, StepOutput* out) { node->Propose(RegistrationCommand(), out); });
  cluster.DeliverAll();
  for (size_t n = options.FounderCount(); n < options.node_count; ++n) AddLearner(n, &cluster);
  return cluster;
}

World MembersStart(const WorldOptions& options, WorldStore* world_store) {
  return world_store->MakeWorld(ClusterWithLearners(options).nodes(), {});
}

World ChangesRequestedStart(const WorldOptions& options, WorldStore* world_store) {
  FaultFreeCluster cluster = ClusterWithLearners(options);
  for (size_t i = 0; i < options.member_changes.size(); ++i) {
    cluster.StepAndSync(0, [&](Node* node, StepOutput* out) {
      node->Propose(ChangeCommand(i, options.member_changes[i]), out);
    });
    cluster.DeliverAll();
  }
  return world_store->MakeWorld(cluster.nodes(), {});
}

World BootstrappedStart(const WorldOptions& options, WorldStore* world_store) {
  return world_store->MakeWorld(BootstrapCluster(options).nodes(), {});
}

World RestartedStart(const WorldOptions& options, WorldStore* world_store) {
  return world_store->MakeWorld(
      FaultFreeCluster(options, DisksOf(BootstrapCluster(options))).nodes(), {});
}

struct NamedStart {
  const char* name;
  World (*make)(const WorldOptions& options, WorldStore* world_store);
};

constexpr NamedStart kStarts[] = {
    {"bootstrapped", BootstrappedStart},
    {"restarted", RestartedStart},
    {"figure8", Figure8Start},
    {"heartbeats", HeartbeatsStart},
    {"restarted_leader", RestartedLeaderStart},
    {"reelected", ReelectedStart},
    {"restarted_and_reelected", RestartedAndReelectedStart},
    {"put_back", RolledBackLeaderStart},
    {"unbootstrapped", UnbootstrappedStart},
    {"members", MembersStart},
    {"asked", ChangesRequestedStart},
};

}  // namespace

std::vector<std::string> StartNames() {
  std::vector<std::string> names;
  for (const NamedStart& start : kStarts) names.emplace_back(start.name);
  return names;
}

World MakeStartWorld(WorldStore* world_store) {
  const WorldOptions& options = world_store->model().options();
  TM_ASSERT(options.node_count >= 1 && options.node_count <= kMaxNodes);
  const auto* start = std::ranges::find_if(
      kStarts, [&](const NamedStart& named) { return options.start_name == named.name; });
  TM_ASSERT(start != std::end(kStarts));
  return start->make(options, world_store);
}

}  // namespace tidemark::explore
