// The explorer carries out what the consensus core says by itself, because it has no server. This
// test lets it do so beside the host that real nodes use. Both run the same cluster: whatever
// happens to a node here happens to its twin. They must send the same messages at the same moments.
#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <deque>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "common/base/concat.h"
#include "common/base/random.h"
#include "gtest/gtest.h"
#include "node/host/node_host.h"
#include "node/kv/commands/command_bytes.h"
#include "node/server/testing/memory_disk.h"
#include "verification/explore/commands.h"
#include "verification/explore/event.h"
#include "verification/explore/node.h"
#include "verification/explore/options.h"

namespace tidemark::explore {
namespace {

constexpr size_t kNodes = 3;
constexpr int kEvents = 100;

WorldOptions ExploredWorld() {
  WorldOptions options;
  options.node_count = kNodes;
  options.entries_per_message = 2;
  return options;
}

// All have voted for n1 in term 1 and have its first entry.
DurableState FirstDisk() {
  raft::ConfigurationEntry first;
  first.configuration.cluster = ClusterId(0xc1);
  for (size_t n = 0; n < kNodes; ++n) first.configuration.members.push_back(MemberOf(n));
  first.stamp = raft::TermStamp(7);
  DurableState disk;
  disk.hard_state = {Term(1), MemberOf(0)};
  disk.log = {
      std::make_shared<const raft::Entry>(raft::Entry{{Term(1), Index(1)}, std::move(first)})};
  return disk;
}

// A node behind a NodeHost. Its disk stores one step at a time, when Sync is called.
class HostedNode final : private host::Ports {
 public:
  explicit HostedNode(size_t number) : number_(number), disk_(MemberOf(number).incarnation) {
    const DurableState first = FirstDisk();
    server::Output out;
    out.records = {first.hard_state, first.log.front()};
    (void)disk_.Perform(out);
    Start();
  }

  void Start() {
    unsynced_.clear();
    now_ = Time();
    options_.raft.max_entries_per_message = ExploredWorld().entries_per_message;
    options_.raft.accept_any_probe_reply = true;  // as with `serve`
    server::StartParameters parameters;
    parameters.identity.self = MemberOf(number_);
    for (size_t n = 0; n < kNodes; ++n) parameters.identity.node_ids.push_back(NodeNameOf(n));
    parameters.identity.boot_id = raft::BootId(++starts_);
    parameters.seed = starts_;
    host::Ports* const ports = this;
    host_ = std::make_unique<host::NodeHost>(options_, parameters, disk_.Recover(), now_, ports);
    host_->Step(now_, {});
  }
  void Give(server::Input input) { host_->Step(now_, std::span(&input, 1)); }
  void ProcessTimeouts(Time now) {
    now_ = now;
    Give(server::DeadlinePassed{});
  }
  void Sync() {
    const server::Output step = StoreOldest();
    Give(server::BatchPersisted{step.batch_number});
  }
  // The first `surviving` of the steps that wait for the disk are on it.
  void Crash(size_t surviving) {
    for (size_t i = 0; i < surviving; ++i) StoreOldest();
    Start();
  }

  const raft::Raft& raft() const { return host_->server().raft(); }
  size_t pending_steps() const { return unsynced_.size(); }
  std::vector<server::PeerMessage> TakeSent() { return std::exchange(sent_, {}); }

 private:
  server::Output StoreOldest() {
    server::Output step = std::move(unsynced_.front());
    unsynced_.pop_front();
    (void)disk_.Perform(step);
    return step;
  }

  void Emit(const server::Event& /*event*/) override {}
  void Submit(server::Output* out) override {
    if (out->records.empty()) return;
    server::Output& step = unsynced_.emplace_back();
    step.batch_number = out->batch_number;
    step.records = std::move(out->records);
  }
  std::vector<server::Input> CollectInlineResults() override { return {}; }
  void Send(server::PeerMessage message) override {
    // Servers say more to each other than the core does.
    if (std::holds_alternative<raft::Body>(message.body)) sent_.push_back(std::move(message));
  }
  void SendReply(protocol::Reply&& /*reply*/) override {}

  const size_t number_;
  server::Options options_;
  server::testing::MemoryDisk disk_;
  std::deque<server::Output> unsynced_;
  std::vector<server::PeerMessage> sent_;
  std::unique_ptr<host::NodeHost> host_;
  Time now_;
  uint64_t starts_ = 0;
};

std::string StateOf(const raft::Raft& raft, Time now) {
  return Concat("role ", static_cast<int>(raft.role()), ", term ", raft.term().value(), ", log to ",
                raft.log().last_index().value(), ", on disk to ", raft.durable_index().value(),
                ", committed to ", raft.commit_index().value(), ", shortest timeout ",
                raft.RetryInterval(now).us);
}

class NodePair {
 public:
  explicit NodePair(uint64_t seed) : random_(seed) {
    for (size_t n = 0; n < kNodes; ++n) {
      hosted_[n] = std::make_unique<HostedNode>(n);
      explored_[n] = std::make_unique<Node>(n, ExploredWorld(), FirstDisk());
      StepOutput out;
      explored_[n]->Start(&out);
      Compare(n, "starts", std::move(out));
    }
  }

  // What happened, and what the two did differently in the last event; empty: nothing.
  std::string Run() {
    for (int i = 0; i < kEvents && difference_.empty(); ++i) TakeStep();
    return difference_.empty() ? "" : story_ + difference_;
  }
  // Returns the highest index that a node knows to be committed.
  uint64_t committed() const {
    uint64_t highest = 0;
    for (const auto& node : explored_) {
      highest = std::max(highest, node->raft().commit_index().value());
    }
    return highest;
  }
  uint64_t held() const { return held_; }
  bool lengthened() const { return lengthened_; }

 private:
  struct InFlight {
    raft::Message explored;
    server::PeerMessage hosted;
  };

  int64_t Below(int64_t limit) { return random_.Between(0, limit - 1); }

  void TakeStep() {
    const auto n = static_cast<size_t>(Below(kNodes));
    const bool leads = explored_[n]->raft().is_leader();
    const int64_t roll = Below(100);
    if (roll < 2) return Crash(n);
    if (roll < 4) return TimeOut(n);
    if (leads && roll < 20) return roll < 10 ? Heartbeat(n) : Propose(n);
    if (roll < 60 && explored_[n]->pending_steps() > 0) return Sync(n);
    if (!in_flight_.empty()) return Deliver();
    if (explored_[n]->pending_steps() == 0) TimeOut(n);
  }

  // It may stay under way, and arrive again.
  void Deliver() {
    const auto which = static_cast<size_t>(Below(static_cast<int64_t>(in_flight_.size())));
    const InFlight message = in_flight_[which];
    if (Below(10) > 0) in_flight_.erase(in_flight_.begin() + static_cast<ptrdiff_t>(which));
    for (size_t n = 0; n < kNodes; ++n) {
      if (NodeNameOf(n) != message.explored.header.to.id) continue;
      StepOutput out;
      explored_[n]->Deliver(message.explored, &out);
      hosted_[n]->Give(message.hosted);
      Compare(n, "gets " + TextOf(message.explored), std::move(out));
    }
  }

  void Sync(size_t n) {
    StepOutput out;
    explored_[n]->Sync(&out);
    hosted_[n]->Sync();
    held_ += out.messages.size();
    Compare(n, "'s disk finishes a step", std::move(out));
  }

  void TimeOut(size_t n) {
    StepOutput out;
    // The twins draw different timeouts, but must measure the same round trips and syncs.
    if (!hosted_[n]->raft().is_leader()) explored_[n]->WaitUntil(hosted_[n]->raft().deadline());
    explored_[n]->TimeOut(&out);
    hosted_[n]->ProcessTimeouts(explored_[n]->now());
    Compare(n, "times out", std::move(out));
  }

  void Heartbeat(size_t n) {
    StepOutput out;
    explored_[n]->SendHeartbeat(&out);
    hosted_[n]->ProcessTimeouts(explored_[n]->now());
    Compare(n, "sends a heartbeat", std::move(out));
  }

  void Propose(size_t n) {
    StepOutput out;
    explored_[n]->Propose(WriteCommand(++writes_), &out);
    // A server takes commands from other servers. It sends them nothing more about a registration.
    const size_t other = (n + 1) % kNodes;
    const protocol::Command command{
        {}, protocol::RegisterWriter{Concat("w", writes_), 1, 1, 1}, false, {}};
    const server::ForwardWrite write{kv::EncodeCommand(command)};
    hosted_[n]->Give(server::PeerMessage{{MemberOf(other), MemberOf(n), ClusterId(0xc1)},
                                         server::PeerRequest{1, writes_, write}});
    Compare(n, "gets a write", std::move(out));
  }

  void Crash(size_t n) {
    const Node& node = *explored_[n];
    const bool all = Below(2) == 0;
    DurableState disk = node.DiskAfterCrash(all ? node.pending_records() : 0);
    explored_[n] = std::make_unique<Node>(n, ExploredWorld(), std::move(disk),
                                          node.start_counts().Restarted());
    hosted_[n]->Crash(all ? hosted_[n]->pending_steps() : 0);
    StepOutput out;
    explored_[n]->Start(&out);
    Compare(n, all ? "crashes behind its records" : "crashes before its records", std::move(out));
  }

  void Compare(size_t n, const std::string& event, StepOutput explored) {
    std::vector<server::PeerMessage> hosted = hosted_[n]->TakeSent();
    const Time now = explored_[n]->now();
    lengthened_ |= explored_[n]->raft().RetryInterval(now) > raft::Options().election_timeout_min;
    std::string here, there;
    for (const raft::Message& message : explored.messages) here += "    " + TextOf(message) + '\n';
    for (const server::PeerMessage& message : hosted) {
      const raft::Message sent{message.header, raft::Body(std::get<raft::Body>(message.body))};
      there += "    " + TextOf(sent) + '\n';
    }
    here += Concat("    ", StateOf(explored_[n]->raft(), now),
                   ", steps that wait for the disk: ", explored_[n]->pending_steps(), "\n");
    there += Concat("    ", StateOf(hosted_[n]->raft(), now),
                    ", steps that wait for the disk: ", hosted_[n]->pending_steps(), "\n");
    story_ += Concat(NodeNameOf(n), " ", event, "\n");
    if (here != there) {
      difference_ = Concat("  explored:\n", here, "  behind its host:\n", there);
      return;
    }
    for (size_t i = 0; i < hosted.size(); ++i) {
      in_flight_.push_back({std::move(explored.messages[i]), std::move(hosted[i])});
    }
  }

  Random random_;
  std::array<std::unique_ptr<Node>, kNodes> explored_;
  std::array<std::unique_ptr<HostedNode>, kNodes> hosted_;
  std::vector<InFlight> in_flight_;
  uint64_t writes_ = 0;
  uint64_t held_ = 0;  // messages that left when a disk had finished
  bool lengthened_ = false;
  std::string story_;
  std::string difference_;
};

TEST(CarriedOut, ByTheExplorerAsByTheHost) {
  const char* const given = std::getenv("TIDEMARK_RUNS");
  const uint64_t runs = given != nullptr ? std::strtoull(given, nullptr, 10) : 2'000;
  uint64_t committed = 0;
  uint64_t held = 0;
  uint64_t lengthened = 0;
  for (uint64_t seed = 1; seed <= runs; ++seed) {
    NodePair pair(seed);
    ASSERT_EQ(pair.Run(), "") << "in run " << seed;
    committed += pair.committed() > 2;
    held += pair.held();
    lengthened += pair.lengthened();
  }
  EXPECT_GT(committed, runs / 4) << "runs in which a leader committed entries of its own";
  EXPECT_GT(held, runs) << "messages that waited for a disk";
  EXPECT_GT(lengthened, runs / 100) << "runs in which a node lengthened its timeouts";
}

}  // namespace
}  // namespace tidemark::explore
