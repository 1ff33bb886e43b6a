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
constexpr size_t kMaxOutput = 20'000;
constexpr size_t kMaxPost = 512;

bool CameInstalled(const server::Input& input) {
  const auto* installed = std::get_if<server::SnapshotReceived>(&input);
  return installed != nullptr && installed->machine != nullptr;
}
bool CameTaken(const server::Input& input) {
  const auto* taken = std::get_if<server::SnapshotTaken>(&input);
  return taken != nullptr && taken->snapshot;
}

}  // namespace

// The disk's results are delivered at random times, not within the step.
class Fuzzer::NodePorts final : public host::Ports {
 public:
  explicit NodePorts(Fuzzer* fuzzer) : fuzzer_(fuzzer) {}

  void BeforeStep(absl::Span<const server::Input> inputs) override { fuzzer_->BeforeStep(inputs); }
  void AfterStep(const server::Output& out) override { fuzzer_->AfterStep(out); }
  void Emit(const server::Event& /*event*/) override {}
  void Submit(server::Output* out) override {
    for (server::Input& news : fuzzer_->disk_.Perform(*out)) {
      fuzzer_->news_.push_back(std::move(news));
    }
  }
  std::vector<server::Input> Settled() override { return {}; }
  void Send(server::PeerMessage message) override {
    ++fuzzer_->counts_.messages;
    fuzzer_->Hear(message);
  }
  void SendReply(protocol::Reply&& reply) override {
    fuzzer_->requests_.Note(reply);
    ++(std::holds_alternative<protocol::Error>(reply.body) ? fuzzer_->counts_.answered_error
                                                           : fuzzer_->counts_.answered_ok);
  }

 private:
  Fuzzer* const fuzzer_;
};

Fuzzer::Fuzzer(uint64_t seed) : seed_(seed), random_(seed), requests_(&random_) {
  TM_ASSERT(seed_ > 0);
  BeginCluster();
}

Fuzzer::~Fuzzer() = default;

void Fuzzer::BeginCluster() {
  ++counts_.clusters;
  std::vector<NodeId> ids = {"n1", "n2", "n3"};
  const auto own = static_cast<ptrdiff_t>(Below(3));
  self_ = {ids[static_cast<size_t>(own)], Incarnation(random_.NextIdentity())};
  ids.erase(ids.begin() + own);
  for (size_t i = 0; i < 2; ++i) {
    peers_[i] = {ids[i], Incarnation(random_.NextIdentity())};
    boot_id_[i] = random_.NextIdentity();
  }
  cluster_ = {};
  log_ = std::make_unique<PeersLog>();
  term_ = lead_term_ = {};
  transfer_.reset();
  requesters_.clear();
  writer_ = 0;
  post_.clear();
  requests_.Forget();

  options_ = {};
  options_.request_timeout = Duration::Millis(random_.Between(100, 3'000));
  options_.max_open_requests = static_cast<size_t>(random_.Between(5, 500));
  options_.max_waiting_reads = static_cast<size_t>(random_.Between(1, 50));
  options_.max_waiting_bytes = static_cast<size_t>(random_.Between(100, 100'000));
  options_.max_waiting_changes = static_cast<size_t>(random_.Between(1, 50));
  options_.change_history_bytes = static_cast<size_t>(random_.Between(1, 100'000));
  options_.max_open_bytes = static_cast<size_t>(random_.Between(1'000, 1'000'000));
  options_.answer_bytes_per_step = static_cast<size_t>(random_.Between(1, 100'000));
  options_.snapshot_log_bytes = Chance(20) ? 0 : static_cast<uint64_t>(random_.Between(1, 10'000));
  options_.state_check_interval = Duration::Millis(random_.Between(20, 1'000));
  options_.raft.keep_log_bytes = Chance(50) ? 0 : static_cast<uint64_t>(random_.Between(1, 5'000));
  options_.raft.max_log_bytes = static_cast<uint64_t>(random_.Between(5'000, 100'000));
  options_.raft.max_entries_per_message = static_cast<size_t>(random_.Between(1, 64));
  options_.raft.max_inflight_messages = static_cast<size_t>(random_.Between(1, 32));
  options_.raft.snapshot_chunk_bytes = static_cast<uint64_t>(random_.Between(100, 50'000));
  disk_ = server::testing::MemoryDisk(self_.incarnation);
  cluster_ends_ = counts_.steps + static_cast<uint64_t>(random_.Between(1'000, 8'000));
  DrawPhase();
  // While there is no other leader, the node may bootstrap a cluster itself.
  if (own == 0 && Chance(70)) phase_ = Phase::kFollow;
  Start();
}

void Fuzzer::Start() {
  server::StartParameters start_parameters;
  start_parameters.identity = {self_, {"n1", "n2", "n3"}, raft::BootId(random_.NextIdentity())};
  start_parameters.seed = random_.Next();
  news_.clear();
  learns_ = false;
  ports_ = std::make_unique<NodePorts>(this);
  host_ = std::make_unique<host::NodeHost>(options_, start_parameters, disk_.Recover(), now_,
                                           ports_.get());
  node_ = &host_->server();
  Run({});
}

void Fuzzer::Restart(bool wipe) {
  ++counts_.restarts;
  if (wipe) {
    self_.incarnation = Incarnation(random_.NextIdentity());
    disk_ = server::testing::MemoryDisk(self_.incarnation);
  }
  Start();
}

void Fuzzer::Feed(server::Input input) {
  std::vector<server::Input> inputs;
  inputs.push_back(std::move(input));
  // Sometimes several results are delivered together.
  while (!news_.empty() && Chance(30)) {
    inputs.push_back(std::move(news_.front()));
    news_.pop_front();
  }
  Run(std::move(inputs));
}

void Fuzzer::Run(std::vector<server::Input> inputs) { host_->Step(now_, absl::MakeSpan(inputs)); }

void Fuzzer::BeforeStep(absl::Span<const server::Input> inputs) {
  for (const server::Input& input : inputs) {
    counts_.installed += CameInstalled(input);
    counts_.taken += CameTaken(input);
  }
  const raft::Raft& raft = node_->raft();
  before_ = {.led = raft.leads(),
             .sound = node_->sound(),
             .quarantined = raft.quarantined(),
             .committed = raft.commit_index()};
}

void Fuzzer::AfterStep(const server::Output& out) {
  self_ = node_->raft().self();  // a node without a log may have become another incarnation
  const size_t output = out.send_now.size() + out.send_durable.size() + out.records.size() +
                        out.replies.size() + out.events.size();
  TM_ASSERT(output <= kMaxOutput);
  counts_.longest_output = std::max<uint64_t>(counts_.longest_output, output);
  const raft::Raft& raft = node_->raft();
  counts_.led += !before_.led && raft.leads();
  counts_.bootstrapped += !before_.led && raft.leads() && raft.log().last_index() == Index(1);
  counts_.deposed += before_.led && !raft.leads();
  counts_.doubted += before_.sound && !node_->sound();
  counts_.quarantined += !before_.quarantined && raft.quarantined();
  counts_.committed_as_leader +=
      before_.led && raft.leads() && raft.commit_index() > before_.committed;
  if (!learns_ && raft.unlisted() && node_->applied() != Index()) {
    learns_ = true;
    ++counts_.learned;
  }
  // A real node would stop now.
  if (!out.rolled_back) return;
  counts_.rolled_back += cluster_ends_ > counts_.steps;
  cluster_ends_ = counts_.steps;
}

void Fuzzer::DrawPhase() {
  phase_ends_ = counts_.steps + static_cast<uint64_t>(random_.Between(50, 1'500));
  const int64_t roll = Below(100);
  phase_ = roll < 45   ? Phase::kFollow
           : roll < 85 ? Phase::kLead
           : roll < 93 ? Phase::kDeaf
                       : Phase::kIdle;
  // A peer sends the missing entries before it follows the node.
  const bool behind = node_ != nullptr && node_->raft().log().last_index() < log_->last().index;
  if (phase_ == Phase::kFollow && (behind || learns_) && Chance(80)) phase_ = Phase::kLead;
  proposes_ = phase_ == Phase::kLead && !behind;
  lead_term_ = {};
  lacks_ = Chance(30);
  const int64_t words = Below(40);
  words_ = words < 3    ? Words::kAccuse
           : words < 5  ? Words::kAllDiffer
           : words < 12 ? Words::kOneDiffers
                        : Words::kHonest;
}

// Lets the next event happen: a result of the disk, a message or a deadline.
void Fuzzer::NextEvent() {
  if (!news_.empty() && Chance(70)) {
    server::Input news = std::move(news_.front());
    news_.pop_front();
    return Feed(std::move(news));
  }
  if (!post_.empty() && post_.begin()->first <= host_->deadline()) {
    now_ = std::max(now_, post_.begin()->first);
    server::PeerMessage message = std::move(post_.begin()->second);
    post_.erase(post_.begin());
    return Feed(std::move(message));
  }
  if (host_->deadline() != Time::Never()) now_ = std::max(now_, host_->deadline());
  Feed(server::DeadlinePassed{});
}

// Delivers any message, whatever its order.
void Fuzzer::DeliverAny() {
  if (post_.empty()) return NextEvent();
  auto it =
      std::next(post_.begin(), static_cast<ptrdiff_t>(Below(static_cast<int64_t>(post_.size()))));
  server::PeerMessage message = std::move(it->second);
  post_.erase(it);
  Feed(std::move(message));
}

void Fuzzer::Step() {
  ++counts_.steps;
  // A node that is under quarantine, unlisted or removed does little more.
  if (node_->raft().quarantined() || node_->raft().removed_at() || learns_) {
    cluster_ends_ = std::min(cluster_ends_, counts_.steps + 1'000);
  }
  if (counts_.steps >= cluster_ends_) return BeginCluster();
  if (counts_.steps >= phase_ends_) DrawPhase();
  while (post_.size() > kMaxPost) post_.erase(post_.begin());
  const int64_t roll = Below(1'000);
  if (roll < 1) return Restart(Chance(5));
  if (roll < 60) return Feed(requests_.Next(node_->applied().value()));
  if (roll < 100) return DeliverAny();
  if (roll < 110) Lie();
  if (roll >= 110 && roll < 114) Stand();
  if (roll >= 120 && roll < 170) Ask();
  if (roll >= 170 && roll < 400 && phase_ == Phase::kLead) LeadOn();
  NextEvent();
}

}  // namespace tidemark::fuzz_peers
