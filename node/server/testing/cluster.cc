#include "node/server/testing/cluster.h"

#include <algorithm>
#include <utility>
#include <variant>

#include "absl/types/span.h"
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
    for (Input& news : node.disk.Perform(*out)) node.settled.push_back(std::move(news));
  }
  std::vector<Input> Settled() override {
    return std::exchange(cluster_->nodes_.at(id_).settled, {});
  }
  void Send(PeerMessage message) override { cluster_->Post(id_, std::move(message)); }
  void SendReply(Reply&& reply) override { cluster_->NoteReply(reply); }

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
  if (std::find(ids.begin(), ids.end(), id) == ids.end()) {
    ids = {id};
    options.raft.may_bootstrap = false;
  }
  std::sort(ids.begin(), ids.end());
  StartParameters start_parameters;
  start_parameters.identity = {{id, node.disk.incarnation()}, std::move(ids), {}};
  start_parameters.identity.boot_id = raft::BootId(random_.NextIdentity());
  start_parameters.seed = random_.Next();
  node.ports = std::make_unique<NodePorts>(this, id);
  node.disk.writers = setup_.writers;
  node.host = std::make_unique<host::NodeHost>(options, start_parameters, node.disk.Recover(), now_,
                                               node.ports.get());
  node.server = &node.host->server();
  Step(id, {});
}

void Cluster::Advance(int64_t ms) {
  const Time end = now_ + Duration::Millis(ms);
  while (NextEvent() <= end) RunEvent(NextEvent());
  now_ = end;
}

bool Cluster::AdvanceUntil(const std::function<bool()>& done, int64_t ms) {
  const Time end = now_ + Duration::Millis(ms);
  while (!done()) {
    if (NextEvent() > end) return false;
    RunEvent(NextEvent());
  }
  return true;
}

Time Cluster::NextEvent() const {
  Time next = network_.empty() ? Time::Never() : network_.begin()->first;
  for (const auto& [id, node] : nodes_) {
    if (node.server != nullptr) next = std::min(next, node.host->deadline());
  }
  return next;
}

void Cluster::RunEvent(Time at) {
  now_ = std::max(now_, at);
  if (!network_.empty() && network_.begin()->first <= now_) {
    Delivery delivery = std::move(network_.begin()->second);
    network_.erase(network_.begin());
    if (Cut(delivery.message.header.from.id, delivery.to)) return;
    return Give(delivery.to, std::move(delivery.message));
  }
  for (auto& [id, node] : nodes_) {
    if (node.server != nullptr && node.host->deadline() <= now_) return Give(id, DeadlinePassed{});
  }
}

int64_t Cluster::Send(const NodeId& node, RequestBody body) {
  return Hand(node, {{"c1", next_msg_id_++, false}, std::move(body), {}});
}

int64_t Cluster::Send(const NodeId& node, RequestBody body,
                      std::optional<protocol::Session> token) {
  return Hand(node, {{"c1", next_msg_id_++, true}, std::move(body), token});
}

int64_t Cluster::Hand(const NodeId& node, ClientRequest request) {
  const int64_t msg_id = request.from.request;
  Give(node, std::move(request));
  return msg_id;
}

void Cluster::Partition(std::vector<std::vector<NodeId>> groups) {
  group_.clear();
  for (size_t i = 0; i < groups.size(); ++i) {
    for (const NodeId& id : groups[i]) group_[id] = i + 1;
  }
}

bool Cluster::Cut(const NodeId& a, const NodeId& b) const {
  const auto group = [this](const NodeId& id) {
    auto it = group_.find(id);
    return it == group_.end() ? size_t{0} : it->second;
  };
  return !group_.empty() && group(a) != group(b);
}

void Cluster::Kill(const NodeId& node) {
  Node& killed = nodes_.at(node);
  killed.server = nullptr;
  killed.host.reset();
  killed.settled.clear();
  killed.disk.Crash();
}

void Cluster::Join(const NodeId& id) {
  TM_ASSERT(nodes_.count(id) == 0);
  nodes_[id].disk = MemoryDisk(Incarnation(random_.NextIdentity()));
  Start(id);
}

void Cluster::Resume(const NodeId& node) {
  std::vector<Input> news = nodes_.at(node).disk.Resume();
  if (!news.empty()) Step(node, std::move(news));
}

void Cluster::Restart(const NodeId& id, bool wipe) {
  Kill(id);
  if (wipe) nodes_[id].disk = MemoryDisk(Incarnation(random_.NextIdentity()));
  Start(id);
}

Cluster::Copy Cluster::CopyDisks() const {
  Copy copy;
  for (const auto& [id, node] : nodes_) copy.disks.emplace(id, node.disk);
  return copy;
}

void Cluster::RestoreDisks(const Copy& copy) {
  for (const auto& [id, disk] : copy.disks) Kill(id);
  network_.clear();
  for (const auto& [id, disk] : copy.disks) nodes_[id].disk = disk;
  for (const auto& [id, disk] : copy.disks) Start(id);
}

bool Cluster::AwaitAnswer(int64_t msg_id, int64_t ms) {
  return AdvanceUntil([&] { return Answer(msg_id) != nullptr; }, ms);
}

ReplyBody Cluster::Ask(const NodeId& node, RequestBody body, int64_t ms) {
  const int64_t msg_id = Send(node, std::move(body));
  if (AwaitAnswer(msg_id, ms)) return *Answer(msg_id);
  return Error{.code = ErrorCode::kUnavailable, .text = "the test gave up waiting"};
}

Reply Cluster::AskInSession(const NodeId& node, RequestBody body,
                            std::optional<protocol::Session> token) {
  const int64_t msg_id = Send(node, std::move(body), token);
  TM_ASSERT(AwaitAnswer(msg_id, 30'000));
  return *WholeAnswer(msg_id);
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

const ReplyBody* Cluster::Answer(int64_t msg_id) const {
  auto it = answers_.find(msg_id);
  return it == answers_.end() ? nullptr : &it->second.body;
}

const Reply* Cluster::WholeAnswer(int64_t msg_id) const {
  auto it = answers_.find(msg_id);
  return it == answers_.end() ? nullptr : &it->second;
}

NodeId Cluster::leader() const {
  NodeId best;
  Term term;
  for (const auto& [id, node] : nodes_) {
    if (node.server == nullptr || !node.server->raft().leads()) continue;
    if (node.server->raft().term() > term) best = id;
    term = std::max(term, node.server->raft().term());
  }
  return best;
}

NodeId Cluster::follower() const {
  for (const auto& [id, node] : nodes_) {
    if (node.server != nullptr && !node.server->raft().leads()) return id;
  }
  return "";
}

void Cluster::Give(const NodeId& id, Input input) {
  const auto node = nodes_.find(id);
  if (node == nodes_.end() || node->second.server == nullptr) return;
  std::vector<Input> inputs;
  inputs.push_back(std::move(input));
  Step(id, std::move(inputs));
}

void Cluster::Step(const NodeId& id, std::vector<Input> inputs) {
  nodes_[id].host->Step(now_, absl::MakeSpan(inputs));
  if (alive(id) && node(id).open_requests().all() < 100) node(id).CheckReads();
}

void Cluster::NoteReply(const Reply& reply) {
  answers_[reply.to.request] = reply;
  if (on_reply) on_reply(reply.to.request, reply.body);
}

void Cluster::Post(const NodeId& from, PeerMessage message) {
  TM_ASSERT(message.header.from.id == from);
  ++messages_sent_;
  if (on_send) on_send(message);
  if (lose && lose(message)) return;
  const NodeId to = message.header.to.id;
  const auto slow = slow_.find({from, to});
  const Duration delay{setup_.delay.us + (slow == slow_.end() ? 0 : slow->second.us)};
  if (route) {
    for (const Duration extra : route(message)) {
      network_.emplace(now_ + delay + extra, Delivery{to, message});
    }
    return;
  }
  if (!setup_.fate) {
    network_.emplace(now_ + delay, Delivery{to, std::move(message)});
    return;
  }
  for (const Duration extra : setup_.fate(&random_)) {
    network_.emplace(now_ + delay + extra, Delivery{to, message});
  }
}

}  // namespace tidemark::server::testing
