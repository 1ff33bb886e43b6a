// Clusters whose links or disks are slow, and work (docs/internals/consensus.md, slow is not dead).
#include <cstdint>
#include <tuple>
#include <variant>
#include <vector>

#include "gtest/gtest.h"
#include "node/server/testing/cluster.h"
#include "node/server/testing/sessions.h"

namespace tidemark::server::testing {

using protocol::TransferOk;
using protocol::TransferRequest;
using protocol::WriteRequest;

namespace {

// A round trip and a sync, in milliseconds.
using Slowness = std::tuple<int64_t, int64_t>;

class SlowCluster {
 public:
  explicit SlowCluster(uint64_t seed) : cluster_({.seed = seed}) {
    for (const char* node : kNodes) cluster_.Write(node, "x", "0");
  }

  Cluster* operator->() { return &cluster_; }
  void Set(Slowness slowness) {
    const Duration one_way = Duration::Millis(std::get<0>(slowness) / 2);
    cluster_.delays_for_message = [one_way](const PeerMessage&) { return std::vector{one_way}; };
    sync_ms_ = std::get<1>(slowness);
    Sync();
  }
  void Advance(int64_t ms) {
    constexpr int64_t kStep = 10;
    for (int64_t passed = 0; passed < ms; passed += kStep) {
      cluster_.AdvanceTime(kStep);
      if (sync_ms_ > 0 && cluster_.now_ms() >= synced_at_ + sync_ms_) Sync();
    }
  }
  bool Writes(const NodeId& node) {
    const int64_t write = cluster_.Send(node, Put("1"));
    while (cluster_.FindReplyBody(write) == nullptr) Advance(10);
    return CommitIndexOf(*cluster_.FindReplyBody(write)) != 0;
  }
  Term term() const { return cluster_.node(cluster_.leader()).raft().term(); }

 private:
  static constexpr const char* kNodes[] = {"n1", "n2", "n3"};

  void Sync() {
    synced_at_ = cluster_.now_ms();
    for (const char* node : kNodes) {
      if (!cluster_.is_alive(node)) continue;
      cluster_.ResumeDisk(node);
      if (sync_ms_ > 0) cluster_.HangDisk(node);
    }
  }

  Cluster cluster_;
  int64_t sync_ms_ = 0;
  int64_t synced_at_ = 0;
};

void ForEachSlowness(void (*check)(SlowCluster&)) {
  for (const Slowness& slowness :
       {Slowness{330, 0}, {0, 350}, {1'000, 0}, {0, 1'000}, {1'000, 1'000}}) {
    for (uint64_t seed = 1; seed <= 5; ++seed) {
      SCOPED_TRACE(::testing::PrintToString(std::tuple(slowness, seed)));
      SlowCluster cluster(seed);
      cluster.Set(slowness);
      cluster.Writes("n1");
      cluster.Advance(15'000);
      ASSERT_NE(cluster->leader(), "");
      check(cluster);
    }
  }
}

TEST(SlowIsNotDead, TheLeaderStaysAndEveryWriteSucceeds) {
  ForEachSlowness([](SlowCluster& cluster) {
    const Term term = cluster.term();
    for (const char* node : {"n1", "n2", "n3", "n1", "n2", "n3"}) EXPECT_TRUE(cluster.Writes(node));
    ASSERT_NE(cluster->leader(), "");
    EXPECT_EQ(cluster.term(), term);
  });
}

TEST(SlowIsNotDead, AnotherLeaderIsElected) {
  ForEachSlowness([](SlowCluster& cluster) {
    cluster->Kill(cluster->leader());
    for (int i = 0; i < 300 && cluster->leader().empty(); ++i) cluster.Advance(100);
    ASSERT_NE(cluster->leader(), "");
    EXPECT_TRUE(cluster.Writes(cluster->leader()));
  });
}

TEST(SlowIsNotDead, TheLeadershipIsHandedOver) {
  ForEachSlowness([](SlowCluster& cluster) {
    ASSERT_TRUE(cluster.Writes("n1"));
    const NodeId successor = cluster->follower();
    const int64_t transfer = cluster->Send(cluster->leader(), TransferRequest{successor});
    cluster.Advance(10'000);
    ASSERT_NE(cluster->FindReplyBody(transfer), nullptr);
    EXPECT_TRUE(std::holds_alternative<TransferOk>(*cluster->FindReplyBody(transfer)));
  });
}

TEST(SlowIsNotDead, FailoverIsQuickAgainAfterwards) {
  ForEachSlowness([](SlowCluster& cluster) {
    cluster.Set({0, 0});
    cluster.Advance(40'000);
    const raft::Raft& follower = cluster->node(cluster->follower()).raft();
    const Term term = follower.term();
    cluster->Kill(cluster->leader());
    cluster.Advance(510);
    EXPECT_GT(follower.term(), term);
  });
}

TEST(SlowIsNotDead, EachNodeReportsLongerTimeoutsOnce) {
  SlowCluster cluster(1);
  int lengthened = 0;
  cluster->on_output = [&](const Output& out) {
    for (const Event& event : out.events) {
      const auto* of_raft = std::get_if<raft::Event>(&event);
      lengthened +=
          of_raft != nullptr && std::holds_alternative<raft::TimeoutsLengthened>(*of_raft);
    }
  };
  cluster.Set({330, 0});
  cluster.Advance(60'000);
  EXPECT_EQ(lengthened, 3);
}

TEST(SlowIsNotDead, ADistantLearnerJoinsAndDelaysNoFailover) {
  Cluster cluster({});
  cluster.Write("n1", "x", "0");
  cluster.Join("n4");
  for (const char* node : {"n1", "n2", "n3"}) {
    cluster.SlowDownLink(node, "n4", Duration::Millis(500));
  }
  protocol::ChangeMember addition;
  addition.kind = protocol::ChangeMember::Kind::kAdd;
  addition.node = "n4";
  addition.role = MemberRole::kLearner;
  cluster.Ask("n1", WriteRequest{addition});
  cluster.AdvanceTime(10'000);
  EXPECT_NE(cluster.node("n1").raft().log().configuration()->Find("n4"), nullptr);
  cluster.Kill("n1");
  cluster.AdvanceTime(510);
  EXPECT_GT(cluster.node("n2").raft().term(), Term(1));
}

}  // namespace
}  // namespace tidemark::server::testing
