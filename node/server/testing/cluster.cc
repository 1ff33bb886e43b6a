#include "node/server/testing/cluster.h"

#include <algorithm>
#include <span>
#include <utility>
#include <variant>

#include "common/base/assert.h"

namespace tidemark::server::testing {

using protocol::ClientRequest;
using protocol::Error;
using protocol::ErrorCode;
using protocol::ReadRequest;
using protocol::Reply;
using protocol::ReplyBody;
using protocol::RequestBody;
using protocol::RywReadRequest;
using protocol::WriteRequest;

// What is written is done at once, but where the disk hangs.
class Cluster::NodePorts final : public host::Ports {
 public:
  NodePorts(Cluster* cluster, NodeId id) : cluster_(cluster), id_(std::move(id)) {}

  void AfterStep(const Output& out) override {
    if (cluster_->on_output) cluster_->on_output(out);
  }
  void Emit(const Event& /*event*/) override {}
  void Submit(Output* out) override {
    Node& node = cluster_->nodes_.at(id_);
    for (Input& result : node.disk.Perform(*out)) node.disk_results.push_back(std::move(result));
  }
  std::vector<Input> CollectInlineResults() override {
    return std::exchange(cluster_->nodes_.at(id_).disk_results, {});
  }
  void Send(PeerMessage message) override { cluster_->Transmit(id_, std::move(message)); }
  void SendReply(Reply&& reply) override { cluster_->RecordReply(reply); }

 private:
  Cluster* const cluster_;
  const NodeId id_;
};

Cluster::Cluster(Setup setup) : setup_(std::move(setup)), random_(setup_.seed) {
  for (const NodeId& id : setup_.node_ids) {
    nodes_[id].disk = MemoryDisk(Incarnation(random_.NextIdentity()));
  }
  for (const NodeId& id : setup_.node_ids) Start(id);
}

Cluster::~Cluster() = default;

void Cluster::Start(const NodeId& id) {
  Node& node = nodes_[id];
  std::vector<NodeId> ids = setup_.node_ids;
  Options options = setup_.options;
  if (!std::ranges::contains(ids, id)) {
    ids = {id};
    options.raft.may_bootstrap = false;
  }
  std::ranges::sort(ids);
  StartParameters start_parameters;
  start_parameters.identity = {{id, node.disk.incarnation()}, std::move(ids), {}};
  start_parameters.identity.boot_id = raft::BootId(random_.NextIdentity());
  start_parameters.seed = random_.Next();
  if (on_start) on_start(id, &start_parameters);
  node.ports = std::make_unique<NodePorts>(this, id);
  node.disk.writer_limits = setup_.writer_limits;
  node.host = std::make_unique<host::NodeHost>(options, start_parameters, node.disk.Recover(), now_,
                                               node.ports.get());
  node.server = &node.host->server();
  Step(id, {});
}

void Cluster::AdvanceTime(int64_t ms) {
  const Time end = now_ + Duration::Millis(ms);
  while (NextEventTime() <= end) RunEvent(NextEventTime());
  now_ = end;
}

bool Cluster::AdvanceUntil(const std::function<bool()>& condition, int64_t timeout_ms) {
  const Time end = now_ + Duration::Millis(timeout_ms);
  while (!condition()) {
    if (NextEventTime() > end) return false;
    RunEvent(NextEventTime());
  }
  return true;
}

Time Cluster::NextEventTime() const {
  Time earliest = messages_in_flight_.empty() ? Time::Never() : messages_in_flight_.begin()->first;
  for (const auto& [id, node] : nodes_) {
    if (node.is_running()) earliest = std::min(earliest, node.host->deadline());
  }
  return earliest;
}

void Cluster::RunEvent(Time time) {
  now_ = std::max(now_, time);
  if (!messages_in_flight_.empty() && messages_in_flight_.begin()->first <= now_) {
    Delivery delivery = std::move(messages_in_flight_.begin()->second);
    messages_in_flight_.erase(messages_in_flight_.begin());
    if (IsPartitioned(delivery.message.header.from.id, delivery.to)) return;
    return DeliverInput(delivery.to, std::move(delivery.message));
  }
  for (auto& [id, node] : nodes_) {
    if (node.is_running() && node.host->deadline() <= now_) {
      return DeliverInput(id, DeadlinePassed{});
    }
  }
}

int64_t Cluster::Send(const NodeId& node, RequestBody body) {
  return SubmitRequest(node, {{"c1", next_msg_id_++, false}, std::move(body), {}});
}

int64_t Cluster::Send(const NodeId& node, RequestBody body,
                      std::optional<protocol::Session> token) {
  return SubmitRequest(node, {{"c1", next_msg_id_++, true}, std::move(body), token});
}

int64_t Cluster::SubmitRequest(const NodeId& node, ClientRequest request) {
  const int64_t msg_id = request.from.msg_id;
  DeliverInput(node, std::move(request));
  return msg_id;
}

void Cluster::Partition(std::vector<std::vector<NodeId>> groups) {
  partition_by_node_.clear();
  for (size_t i = 0; i < groups.size(); ++i) {
    for (const NodeId& id : groups[i]) partition_by_node_[id] = i + 1;
  }
}

bool Cluster::IsPartitioned(const NodeId& a, const NodeId& b) const {
  const auto group = [this](const NodeId& id) {
    auto it = partition_by_node_.find(id);
    return it == partition_by_node_.end() ? size_t{0} : it->second;
  };
  return !partition_by_node_.empty() && group(a) != group(b);
}

void Cluster::Kill(const NodeId& node) {
  Node& killed = nodes_.at(node);
  killed.server = nullptr;
  killed.host.reset();
  killed.disk_results.clear();
  killed.paused_inputs.reset();
  killed.disk.Crash();
}

void Cluster::Resume(const NodeId& node) {
  Step(node, std::exchange(nodes_.at(node).paused_inputs, std::nullopt).value());
}

void Cluster::Join(const NodeId& id) {
  TM_ASSERT(!nodes_.contains(id));
  nodes_[id].disk = MemoryDisk(Incarnation(random_.NextIdentity()));
  Start(id);
}

void Cluster::ResumeDisk(const NodeId& node) {
  std::vector<Input> results = nodes_.at(node).disk.Resume();
  if (!results.empty()) Step(node, std::move(results));
}

void Cluster::Restart(const NodeId& id, bool wipe) {
  Kill(id);
  if (wipe) nodes_[id].disk = MemoryDisk(Incarnation(random_.NextIdentity()));
  Start(id);
}

Cluster::DiskCopies Cluster::CopyDisks() const {
  DiskCopies copies;
  for (const auto& [id, node] : nodes_) copies.disks.emplace(id, node.disk);
  return copies;
}

void Cluster::RestoreDisks(const DiskCopies& copies) {
  for (const auto& [id, disk] : copies.disks) Kill(id);
  messages_in_flight_.clear();
  for (const auto& [id, disk] : copies.disks) nodes_[id].disk = disk;
  for (const auto& [id, disk] : copies.disks) Start(id);
}

bool Cluster::AwaitReply(int64_t msg_id, int64_t timeout_ms) {
  return AdvanceUntil([&] { return FindReplyBody(msg_id) != nullptr; }, timeout_ms);
}

ReplyBody Cluster::Ask(const NodeId& node, RequestBody body, int64_t timeout_ms) {
  const int64_t msg_id = Send(node, std::move(body));
  if (AwaitReply(msg_id, timeout_ms)) return *FindReplyBody(msg_id);
  return Error{.code = ErrorCode::kUnavailable, .text = "the test gave up waiting"};
}

Reply Cluster::AskInSession(const NodeId& node, RequestBody body,
                            std::optional<protocol::Session> token) {
  const int64_t msg_id = Send(node, std::move(body), token);
  TM_ASSERT(AwaitReply(msg_id, 30'000));
  return *FindReply(msg_id);
}

ReplyBody Cluster::Write(const NodeId& node, const std::string& key, const std::string& value) {
  return Ask(node, WriteRequest{protocol::Write{key, value}});
}

ReplyBody Cluster::Read(const NodeId& node, const std::string& key) {
  return Ask(node, ReadRequest{key});
}

ReplyBody Cluster::RywRead(const NodeId& node, const std::string& key, uint64_t last_write_index,
                           bool prefer_follower) {
  return Ask(node, RywReadRequest{key, Index(last_write_index), prefer_follower, {}});
}

const ReplyBody* Cluster::FindReplyBody(int64_t msg_id) const {
  auto it = replies_.find(msg_id);
  return it == replies_.end() ? nullptr : &it->second.body;
}

const Reply* Cluster::FindReply(int64_t msg_id) const {
  auto it = replies_.find(msg_id);
  return it == replies_.end() ? nullptr : &it->second;
}

NodeId Cluster::leader() const {
  NodeId newest_leader;
  Term highest_term;
  for (const auto& [id, node] : nodes_) {
    if (node.server == nullptr || !node.server->raft().is_leader()) continue;
    if (node.server->raft().term() > highest_term) newest_leader = id;
    highest_term = std::max(highest_term, node.server->raft().term());
  }
  return newest_leader;
}

NodeId Cluster::follower() const {
  for (const auto& [id, node] : nodes_) {
    if (node.server != nullptr && !node.server->raft().is_leader()) return id;
  }
  return "";
}

void Cluster::DeliverInput(const NodeId& id, Input input) {
  const auto node = nodes_.find(id);
  if (node == nodes_.end() || node->second.server == nullptr) return;
  if (node->second.paused_inputs) return node->second.paused_inputs->push_back(std::move(input));
  std::vector<Input> inputs;
  inputs.push_back(std::move(input));
  Step(id, std::move(inputs));
}

void Cluster::Step(const NodeId& id, std::vector<Input> inputs) {
  nodes_[id].host->Step(now_, inputs);
  if (is_alive(id) && node(id).pending_requests().total() < 100) node(id).CheckReadInvariants();
}

void Cluster::RecordReply(const Reply& reply) {
  replies_[reply.to.msg_id] = reply;
  if (on_reply) on_reply(reply.to.msg_id, reply.body);
}

void Cluster::Transmit(const NodeId& from, PeerMessage message) {
  TM_ASSERT(message.header.from.id == from);
  ++messages_sent_;
  if (on_send) on_send(message);
  if (should_drop && should_drop(message)) return;
  const NodeId to = message.header.to.id;
  const auto extra_delay = extra_delays_.find({from, to});
  const Duration delay{setup_.delay.us +
                       (extra_delay == extra_delays_.end() ? 0 : extra_delay->second.us)};
  if (delays_for_message) {
    for (const Duration copy_delay : delays_for_message(message)) {
      messages_in_flight_.emplace(now_ + delay + copy_delay, Delivery{to, message});
    }
    return;
  }
  if (!setup_.random_delays) {
    messages_in_flight_.emplace(now_ + delay, Delivery{to, std::move(message)});
    return;
  }
  for (const Duration copy_delay : setup_.random_delays(&random_)) {
    messages_in_flight_.emplace(now_ + delay + copy_delay, Delivery{to, message});
  }
}

}  // namespace tidemark::server::testing
