#include "verification/fuzz_peers/fuzzer.h"

#include <algorithm>
#include <iterator>
#include <string>
#include <utility>
#include <variant>

#include "common/base/assert.h"

namespace tidemark::fuzz_peers {
namespace {

// If one step has more output than this, its work has no limit.
constexpr size_t kMaxOutputPerStep = 20'000;
constexpr size_t kMaxInFlight = 512;

bool IsSnapshotInstalled(const server::Input& input) {
  const auto* received = std::get_if<server::SnapshotReceived>(&input);
  return received != nullptr && received->machine != nullptr;
}
bool IsSnapshotTaken(const server::Input& input) {
  const auto* taken = std::get_if<server::SnapshotTaken>(&input);
  return taken != nullptr && taken->snapshot;
}

}  // namespace

// The disk's results are delivered at random times, not within the step.
class Fuzzer::NodePorts final : public host::Ports {
 public:
  explicit NodePorts(Fuzzer* fuzzer) : fuzzer_(fuzzer) {}

  void BeforeStep(std::span<const server::Input> inputs) override { fuzzer_->BeforeStep(inputs); }
  void AfterStep(const server::Output& out) override { fuzzer_->AfterStep(out); }
  void Emit(const server::Event& /*event*/) override {}
  void Submit(server::Output* out) override {
    for (server::Input& result : fuzzer_->disk_.Perform(*out)) {
      fuzzer_->disk_results_.push_back(std::move(result));
    }
  }
  std::vector<server::Input> CollectInlineResults() override { return {}; }
  void Send(server::PeerMessage message) override {
    ++fuzzer_->counts_.messages_sent;
    fuzzer_->OnMessage(message);
  }
  void SendReply(protocol::Reply&& reply) override {
    fuzzer_->request_generator_.RememberReply(reply);
    ++(std::holds_alternative<protocol::Error>(reply.body) ? fuzzer_->counts_.error_replies
                                                           : fuzzer_->counts_.ok_replies);
  }

 private:
  Fuzzer* const fuzzer_;
};

Fuzzer::Fuzzer(uint64_t seed) : seed_(seed), random_(seed), request_generator_(&random_) {
  TM_ASSERT(seed_ > 0);
  BeginCluster();
}

Fuzzer::~Fuzzer() = default;

void Fuzzer::BeginCluster() {
  ++counts_.clusters_started;
  std::vector<NodeId> ids = {"n1", "n2", "n3"};
  const auto own_index = static_cast<ptrdiff_t>(RandomBelow(3));
  self_ = {ids[static_cast<size_t>(own_index)], Incarnation(random_.NextIdentity())};
  ids.erase(ids.begin() + own_index);
  for (size_t i = 0; i < 2; ++i) {
    peers_[i] = {ids[i], Incarnation(random_.NextIdentity())};
    peer_boot_ids_[i] = random_.NextIdentity();
  }
  cluster_id_ = {};
  peers_log_ = std::make_unique<PeersLog>();
  highest_term_ = leader_term_ = {};
  snapshot_transfer_.reset();
  forwarded_writes_by_index_.clear();
  writer_id_ = 0;
  in_flight_.clear();
  request_generator_.ResetForNewCluster();

  options_ = {};
  options_.request_timeout = Duration::Millis(random_.Between(100, 3'000));
  options_.max_open_requests = static_cast<size_t>(random_.Between(5, 500));
  options_.max_waiting_reads = static_cast<size_t>(random_.Between(1, 50));
  options_.max_waiting_bytes = static_cast<size_t>(random_.Between(100, 100'000));
  options_.max_waiting_changes = static_cast<size_t>(random_.Between(1, 50));
  options_.change_history_bytes = static_cast<size_t>(random_.Between(1, 100'000));
  options_.max_open_bytes = static_cast<size_t>(random_.Between(1'000, 1'000'000));
  options_.reply_bytes_per_step = static_cast<size_t>(random_.Between(1, 100'000));
  options_.snapshot_log_bytes =
      ChancePercent(20) ? 0 : static_cast<uint64_t>(random_.Between(1, 10'000));
  options_.state_check_interval = Duration::Millis(random_.Between(20, 1'000));
  options_.raft.keep_log_bytes =
      ChancePercent(50) ? 0 : static_cast<uint64_t>(random_.Between(1, 5'000));
  options_.raft.max_log_bytes = static_cast<uint64_t>(random_.Between(5'000, 100'000));
  options_.raft.max_entries_per_message = static_cast<size_t>(random_.Between(1, 64));
  options_.raft.max_inflight_messages = static_cast<size_t>(random_.Between(1, 32));
  options_.raft.snapshot_chunk_bytes = static_cast<uint64_t>(random_.Between(100, 50'000));
  disk_ = server::testing::MemoryDisk(self_.incarnation);
  cluster_end_step_ = counts_.steps + static_cast<uint64_t>(random_.Between(1'000, 8'000));
  DrawPhase();
  // While there is no other leader, the node may bootstrap a cluster itself.
  if (own_index == 0 && ChancePercent(70)) phase_ = PeerPhase::kFollow;
  StartNode();
}

void Fuzzer::StartNode() {
  server::StartParameters start_parameters;
  start_parameters.identity = {self_, {"n1", "n2", "n3"}, raft::BootId(random_.NextIdentity())};
  start_parameters.seed = random_.Next();
  disk_results_.clear();
  is_unlisted_learner_ = false;
  ports_ = std::make_unique<NodePorts>(this);
  host_ = std::make_unique<host::NodeHost>(options_, start_parameters, disk_.Recover(), now_,
                                           ports_.get());
  node_ = &host_->server();
  StepNode({});
}

void Fuzzer::Restart(bool wipe) {
  ++counts_.restarts;
  if (wipe) {
    self_.incarnation = Incarnation(random_.NextIdentity());
    disk_ = server::testing::MemoryDisk(self_.incarnation);
  }
  StartNode();
}

void Fuzzer::DeliverInput(server::Input input) {
  std::vector<server::Input> inputs;
  inputs.push_back(std::move(input));
  // Sometimes several results are delivered together.
  while (!disk_results_.empty() && ChancePercent(30)) {
    inputs.push_back(std::move(disk_results_.front()));
    disk_results_.pop_front();
  }
  StepNode(std::move(inputs));
}

void Fuzzer::StepNode(std::vector<server::Input> inputs) { host_->Step(now_, inputs); }

void Fuzzer::BeforeStep(std::span<const server::Input> inputs) {
  for (const server::Input& input : inputs) {
    counts_.snapshots_installed += IsSnapshotInstalled(input);
    counts_.snapshots_taken += IsSnapshotTaken(input);
  }
  const raft::Raft& raft = node_->raft();
  before_step_ = {.was_leader = raft.is_leader(),
                  .was_state_trusted = node_->is_state_trusted(),
                  .was_quarantined = raft.is_quarantined(),
                  .commit_index = raft.commit_index()};
}

void Fuzzer::AfterStep(const server::Output& out) {
  self_ = node_->raft().self();  // a node without a log may have become another incarnation
  const size_t output_count = out.immediate_messages.size() + out.durable_messages.size() +
                              out.records.size() + out.replies.size() + out.events.size();
  TM_ASSERT(output_count <= kMaxOutputPerStep);
  counts_.max_step_output = std::max<uint64_t>(counts_.max_step_output, output_count);
  const raft::Raft& raft = node_->raft();
  counts_.times_elected += !before_step_.was_leader && raft.is_leader();
  counts_.times_bootstrapped +=
      !before_step_.was_leader && raft.is_leader() && raft.log().last_index() == Index(1);
  counts_.times_deposed += before_step_.was_leader && !raft.is_leader();
  counts_.times_state_distrusted += before_step_.was_state_trusted && !node_->is_state_trusted();
  counts_.times_quarantined += !before_step_.was_quarantined && raft.is_quarantined();
  counts_.committed_as_leader += before_step_.was_leader && raft.is_leader() &&
                                 raft.commit_index() > before_step_.commit_index;
  if (!is_unlisted_learner_ && raft.is_unlisted() && node_->applied_index() != Index()) {
    is_unlisted_learner_ = true;
    ++counts_.unlisted_starts;
  }
  // A real node would stop now.
  if (!out.is_rolled_back) return;
  counts_.times_rolled_back += cluster_end_step_ > counts_.steps;
  cluster_end_step_ = counts_.steps;
}

void Fuzzer::DrawPhase() {
  phase_end_step_ = counts_.steps + static_cast<uint64_t>(random_.Between(50, 1'500));
  const int64_t roll = RandomBelow(100);
  phase_ = roll < 45   ? PeerPhase::kFollow
           : roll < 85 ? PeerPhase::kLead
           : roll < 93 ? PeerPhase::kIgnoreNode
                       : PeerPhase::kIdle;
  // A peer sends the missing entries before it follows the node.
  const bool is_node_behind =
      node_ != nullptr && node_->raft().log().last_index() < peers_log_->last().index;
  if (phase_ == PeerPhase::kFollow && (is_node_behind || is_unlisted_learner_) &&
      ChancePercent(80)) {
    phase_ = PeerPhase::kLead;
  }
  leader_proposes_ = phase_ == PeerPhase::kLead && !is_node_behind;
  leader_term_ = {};
  second_peer_is_empty_ = ChancePercent(30);
  const int64_t hash_roll = RandomBelow(40);
  hash_behavior_ = hash_roll < 3    ? HashBehavior::kNodeDiffers
                   : hash_roll < 5  ? HashBehavior::kAllDiffer
                   : hash_roll < 12 ? HashBehavior::kOneDiffers
                                    : HashBehavior::kHonest;
}

// Lets the next event happen: a result of the disk, a message or a deadline.
void Fuzzer::RunNextEvent() {
  if (!disk_results_.empty() && ChancePercent(70)) {
    server::Input result = std::move(disk_results_.front());
    disk_results_.pop_front();
    return DeliverInput(std::move(result));
  }
  if (!in_flight_.empty() && in_flight_.begin()->first <= host_->deadline()) {
    now_ = std::max(now_, in_flight_.begin()->first);
    server::PeerMessage message = std::move(in_flight_.begin()->second);
    in_flight_.erase(in_flight_.begin());
    return DeliverInput(std::move(message));
  }
  if (host_->deadline() != Time::Never()) now_ = std::max(now_, host_->deadline());
  DeliverInput(server::DeadlinePassed{});
}

// Delivers any message, whatever its order.
void Fuzzer::DeliverRandomMessage() {
  if (in_flight_.empty()) return RunNextEvent();
  auto it = std::next(in_flight_.begin(),
                      static_cast<ptrdiff_t>(RandomBelow(static_cast<int64_t>(in_flight_.size()))));
  server::PeerMessage message = std::move(it->second);
  in_flight_.erase(it);
  DeliverInput(std::move(message));
}

void Fuzzer::Step() {
  ++counts_.steps;
  // A node that is under quarantine, unlisted or removed does little more.
  if (node_->raft().is_quarantined() || node_->raft().removal_index() || is_unlisted_learner_) {
    cluster_end_step_ = std::min(cluster_end_step_, counts_.steps + 1'000);
  }
  if (counts_.steps >= cluster_end_step_) return BeginCluster();
  if (counts_.steps >= phase_end_step_) DrawPhase();
  while (in_flight_.size() > kMaxInFlight) in_flight_.erase(in_flight_.begin());
  const int64_t roll = RandomBelow(1'000);
  if (roll < 1) return Restart(ChancePercent(5));
  if (roll < 60) {
    return DeliverInput(request_generator_.DrawRequest(node_->applied_index().value()));
  }
  if (roll < 100) return DeliverRandomMessage();
  if (roll < 110) SendFalseMessage();
  if (roll >= 110 && roll < 114) SendVoteRequest();
  if (roll >= 120 && roll < 170) SendPeerRequest();
  if (roll >= 170 && roll < 400 && phase_ == PeerPhase::kLead) StepPeerLeader();
  RunNextEvent();
}

}  // namespace tidemark::fuzz_peers
