#include <utility>
#include <vector>

#include "gtest/gtest.h"
#include "node/server/testing/sessions.h"

namespace tidemark::server::testing {
namespace {

// n1 leads at first.
class Preferring : public Cluster {
 public:
  explicit Preferring(std::vector<NodeId> names, std::vector<NodeId> learners = {})
      : Cluster({.options = {.raft = {.learners = std::move(learners),
                                      .preferred_leaders = std::move(names)}}}) {
    Write("n1", "x", "0");
  }

  NodeId LeaderAfter(int64_t seconds) {
    Advance(seconds * 1'000);
    return leader();
  }
};

TEST(PreferredLeaders, TheFirstTakesOverOnceItHasKeptUpForTenSeconds) {
  Preferring cluster({"n3", "n2"});
  EXPECT_EQ(cluster.LeaderAfter(9), "n1");
  EXPECT_EQ(cluster.LeaderAfter(3), "n3");
}

TEST(PreferredLeaders, DoNotHandOverToEachOther) {
  EXPECT_EQ(Preferring({"n3", "n1"}).LeaderAfter(60), "n1");
}

TEST(PreferredLeaders, OneThatComesAndGoesIsNotAsked) {
  Preferring cluster({"n3"});
  for (int i = 0; i < 4; ++i) {
    EXPECT_EQ(cluster.LeaderAfter(7), "n1");
    cluster.Kill("n3");
    cluster.Advance(1'000);
    cluster.Restart("n3");
  }
  EXPECT_EQ(cluster.LeaderAfter(12), "n3");
}

TEST(PreferredLeaders, OneThatWasKilledLeadsAgainSoon) {
  Preferring cluster({"n1"});
  cluster.Kill("n1");
  cluster.Advance(2'000);
  cluster.Restart("n1");
  EXPECT_EQ(cluster.LeaderAfter(12), "n1");
}

TEST(PreferredLeaders, LeadWithinAMinuteOfEachElection) {
  Preferring cluster({"n1"});
  for (int i = 0; i < 8; ++i) {
    cluster.Kill("n1");
    cluster.Advance(2'000);
    cluster.Restart("n1");
    ASSERT_TRUE(cluster.AdvanceUntil([&] { return cluster.leader() == "n1"; }, 58'000)) << i;
  }
}

TEST(PreferredLeaders, AreAskedInTurnAndEverMoreRarelyIfTheyDoNotTakeOver) {
  Preferring cluster({"n3", "n2"});
  std::vector<NodeId> asked;
  cluster.lose = [&](const PeerMessage& message) {
    if (In<raft::TimeoutNow>(message) == nullptr) return false;
    asked.push_back(message.header.to.id);
    return true;
  };
  EXPECT_EQ(cluster.LeaderAfter(200), "n1");
  EXPECT_EQ(asked, (std::vector<NodeId>{"n3", "n2", "n3"}));
}

TEST(PreferredLeaders, LetATransferHoldAndLongerWhenItIsRepeated) {
  Preferring cluster({"n1"});
  for (const int64_t seconds : {45, 180}) {
    cluster.Ask("n1", protocol::TransferRequest{"n2"});
    EXPECT_EQ(cluster.LeaderAfter(seconds - 1), "n2");
    EXPECT_EQ(cluster.LeaderAfter(3), "n1");
  }
}

TEST(PreferredLeaders, EndThatHoldByARestart) {
  Preferring cluster({"n1"});
  cluster.Ask("n1", protocol::TransferRequest{"n2"});
  cluster.DeliverTogether("n2", {PeerConnected{{cluster.node("n1").raft().self()}}});
  EXPECT_EQ(cluster.LeaderAfter(12), "n1");
}

TEST(PreferredLeaders, SucceedALeaderThatNamesNobody) {
  for (const char* other : {"n2", "n3"}) {
    Preferring cluster({"n1", other});
    cluster.Advance(2'000);
    cluster.Ask("n1", protocol::TransferRequest{});
    EXPECT_EQ(cluster.leader(), other);
  }
}

TEST(PreferredLeaders, ThatAreNoVotersGetOneWarningAtEachNode) {
  Preferring cluster({"n9", "n3", "n2"}, /*learners=*/{"n3"});
  std::map<NodeId, int> warnings;
  cluster.on_output = [&](const Output& out) {
    for (const Event& event : out.events) {
      if (const auto* warning = std::get_if<PreferredLeaderIsNoVoter>(&event))
        ++warnings[warning->name];
    }
  };
  EXPECT_EQ(cluster.LeaderAfter(12), "n2");
  EXPECT_EQ(warnings, (std::map<NodeId, int>{{"n3", 3}, {"n9", 3}}));
}

}  // namespace
}  // namespace tidemark::server::testing
