#include <map>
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
    AdvanceTime(seconds * 1'000);
    return leader();
  }
};

// Its nodes learn each other's boot ids, as they do under `serve`.
class PreferringOnANetwork : public Preferring {
 public:
  explicit PreferringOnANetwork(std::vector<NodeId> names) : Preferring(std::move(names)) {
    for (const char* id : {"n1", "n2", "n3"}) Connect(id);
    on_send = [this](const PeerMessage& message) {
      if (RaftMessageIn<raft::TimeoutNow>(message) != nullptr) ++hand_overs[message.header.to.id];
    };
  }

  void Connect(const NodeId& id) {
    const raft::Identity identity = node(id).raft().identity();
    for (const char* peer : {"n1", "n2", "n3"}) {
      if (peer != id) DeliverTogether(peer, {PeerConnected{{identity.self}, identity.boot_id}});
    }
  }
  void Reboot(const NodeId& id) {
    Restart(id);
    Connect(id);
  }
  // Each sync of `id` takes up to three seconds. Nobody writes, so it keeps up as a follower.
  void AdvanceWithSlowDisk(const NodeId& id, int64_t seconds) {
    for (; seconds > 0; seconds -= 3) {
      HangDisk(id);
      AdvanceTime(3'000);
      ResumeDisk(id);
    }
  }
  // Lets the others elect a leader, without a restart of `id`.
  void Depose(const NodeId& id) {
    Partition({{id}});
    AdvanceTime(2'000);
    Heal();
  }

  std::map<NodeId, int> hand_overs;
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
    cluster.AdvanceTime(1'000);
    cluster.Restart("n3");
  }
  EXPECT_EQ(cluster.LeaderAfter(12), "n3");
}

TEST(PreferredLeaders, OneThatWasKilledLeadsAgainSoon) {
  Preferring cluster({"n1"});
  cluster.Kill("n1");
  cluster.AdvanceTime(2'000);
  cluster.Restart("n1");
  EXPECT_EQ(cluster.LeaderAfter(12), "n1");
}

TEST(PreferredLeaders, LeadWithinAMinuteOfEachElection) {
  Preferring cluster({"n1"});
  for (int i = 0; i < 8; ++i) {
    cluster.Kill("n1");
    cluster.AdvanceTime(2'000);
    cluster.Restart("n1");
    ASSERT_TRUE(cluster.AdvanceUntil([&] { return cluster.leader() == "n1"; }, 58'000)) << i;
  }
}

TEST(PreferredLeaders, AreAskedInTurnAndEverMoreRarelyIfTheyDoNotTakeOver) {
  Preferring cluster({"n3", "n2"});
  std::vector<NodeId> asked;
  cluster.should_drop = [&](const PeerMessage& message) {
    if (RaftMessageIn<raft::TimeoutNow>(message) == nullptr) return false;
    asked.push_back(message.header.to.id);
    return true;
  };
  EXPECT_EQ(cluster.LeaderAfter(200), "n1");
  EXPECT_EQ(asked, (std::vector<NodeId>{"n3", "n2", "n3"}));
}

TEST(PreferredLeaders, WithoutBootIdsLetATransferHoldBrieflyAndLongerWhenItIsRepeated) {
  Preferring cluster({"n1"});
  for (const int64_t seconds : {45, 180}) {
    cluster.Ask("n1", protocol::TransferRequest{"n2"});
    EXPECT_EQ(cluster.LeaderAfter(seconds - 1), "n2");
    EXPECT_EQ(cluster.LeaderAfter(3), "n1");
  }
}

TEST(PreferredLeaders, WithoutBootIdsEndThatHoldByAConnection) {
  Preferring cluster({"n1"});
  cluster.Ask("n1", protocol::TransferRequest{"n2"});
  cluster.DeliverTogether("n2", {PeerConnected{{cluster.node("n1").raft().self()}}});
  EXPECT_EQ(cluster.LeaderAfter(12), "n1");
}

TEST(PreferredLeaders, LetEachTransferHoldForTenMinutesDespiteReconnections) {
  PreferringOnANetwork cluster({"n1"});
  for (int i = 0; i < 2; ++i) {
    cluster.Ask("n1", protocol::TransferRequest{"n2"});
    cluster.Connect("n1");
    cluster.Reboot("n3");
    EXPECT_EQ(cluster.LeaderAfter(599), "n2");
    EXPECT_EQ(cluster.LeaderAfter(3), "n1");
  }
}

TEST(PreferredLeaders, EndThatHoldByARestart) {
  PreferringOnANetwork cluster({"n1"});
  for (int i = 0; i < 4; ++i) {
    cluster.Ask("n1", protocol::TransferRequest{"n2"});
    cluster.Reboot("n1");
    EXPECT_EQ(cluster.LeaderAfter(12), "n1") << i;
  }
}

TEST(PreferredLeaders, AreNotAvoidedBecauseAnOperatorHasEndedTheirTerms) {
  PreferringOnANetwork cluster({"n1"});
  for (int i = 0; i < 5; ++i) {
    cluster.Ask("n1", protocol::TransferRequest{"n1"});
    cluster.Ask("n1", protocol::TransferRequest{"n2"});
  }
  EXPECT_EQ(cluster.LeaderAfter(602), "n1");
}

TEST(PreferredLeaders, OneWithASlowDiskIsTriedEverMoreRarelyAndLeadsOnceItHasRestarted) {
  PreferringOnANetwork cluster({"n3"});
  cluster.AdvanceWithSlowDisk("n3", 1'800);
  EXPECT_EQ(cluster.hand_overs["n3"], 4);  // with pauses of 45 s, 3 and 12 minutes
  cluster.Reboot("n3");
  EXPECT_EQ(cluster.LeaderAfter(12), "n3");
}

TEST(PreferredLeaders, OneWithASlowDiskDoesNotHoldUpTheNext) {
  PreferringOnANetwork cluster({"n3", "n2"});
  cluster.AdvanceWithSlowDisk("n3", 40);
  EXPECT_EQ(cluster.leader(), "n2");
}

TEST(PreferredLeaders, AreAvoidedAfterShortTermsUntilTheyHaveLedForFiveMinutes) {
  PreferringOnANetwork cluster({"n3"});
  const auto leads = [&] { return cluster.leader() == "n3"; };
  for (int i = 0; i < 2; ++i) {
    ASSERT_TRUE(cluster.AdvanceUntil(leads, 60'000));
    cluster.Depose("n3");
  }
  EXPECT_FALSE(cluster.AdvanceUntil(leads, 170'000));
  ASSERT_TRUE(cluster.AdvanceUntil(leads, 15'000));
  cluster.AdvanceTime(301'000);
  cluster.Depose("n3");
  EXPECT_TRUE(cluster.AdvanceUntil(leads, 60'000));
}

TEST(PreferredLeaders, SucceedALeaderThatNamesNobody) {
  for (const char* other : {"n2", "n3"}) {
    Preferring cluster({"n1", other});
    cluster.AdvanceTime(2'000);
    cluster.Ask("n1", protocol::TransferRequest{});
    EXPECT_EQ(cluster.leader(), other);
  }
}

TEST(PreferredLeaders, ThatAreNoVotersGetOneWarningAtEachNode) {
  Preferring cluster({"n9", "n3", "n2"}, /*learners=*/{"n3"});
  std::map<NodeId, int> warnings;
  cluster.on_output = [&](const Output& out) {
    for (const Event& event : out.events) {
      if (const auto* warning = std::get_if<PreferredLeaderNotVoter>(&event)) {
        ++warnings[warning->name];
      }
    }
  };
  EXPECT_EQ(cluster.LeaderAfter(12), "n2");
  EXPECT_EQ(warnings, (std::map<NodeId, int>{{"n3", 3}, {"n9", 3}}));
}

}  // namespace
}  // namespace tidemark::server::testing
