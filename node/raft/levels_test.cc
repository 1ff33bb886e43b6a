// Levels (docs/internals/consensus.md): a leader raises the level of its cluster once all members
// know the next one, and appends nothing that the cluster's level does not allow.
#include <cstdint>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "gtest/gtest.h"
#include "node/raft/messages.h"
#include "node/raft/testing/node_under_test.h"

namespace tidemark::raft {
namespace {

Options Knowing(uint32_t level) {
  Options options;
  options.newest_level = FeatureLevel(level);
  return options;
}

// n1 runs a program that knows level 3, and leads in term 2. Its first entry, at index 2, is
// committed, and so is the configuration.
class Levels : public ::testing::Test {
 protected:
  Levels() : Levels(BootstrapEntry()) {}
  explicit Levels(EntryRef first)
      : n1_(RestoredState{{Term(1), {}}, {}, {}, {std::move(first)}}, Knowing(3)) {
    n1_.Elect();
    n1_.Persist();
  }

  void Acknowledge(uint64_t index) {
    n1_.Persist();
    n1_.Receive(kN2, MakeAppendReply(Term(2), 1, AppendAccepted{Index(index)}));
  }
  void Connect(const Member& peer, uint32_t level) {
    n1_.Perform(
        [&](Raft* raft, Time) { raft->OnPeerConnected({peer, "", "", FeatureLevel(level)}); });
  }
  void Disconnect(const Member& peer) {
    n1_.Perform([&](Raft* raft, Time) { raft->OnPeerDisconnected(peer.id); });
  }
  uint32_t level() { return n1_.raft().log().configuration()->level.value(); }

  NodeUnderTest n1_;
};

TEST_F(Levels, AreRaisedOnceAllMembersKnowTheNext) {
  Acknowledge(2);
  Connect(kN2, 2);
  EXPECT_EQ(level(), 1u) << "n3 has said nothing yet";
  Connect(kN3, 1);
  EXPECT_EQ(level(), 1u);
  Connect(kN3, 3);
  EXPECT_EQ(level(), 2u) << "that is what all three know";
  EXPECT_EQ(n1_.events(), Events{RaisingFeatureLevel{FeatureLevel(2)}});
  Connect(kN2, 3);
  EXPECT_EQ(level(), 2u) << "the configuration is not committed yet";
  Acknowledge(3);
  EXPECT_EQ(level(), 3u);
  EXPECT_EQ(n1_.raft().log().last_index(), Index(4));
}

TEST_F(Levels, ChangeNothingElseInTheConfiguration) {
  const Configuration before = *n1_.raft().log().configuration();
  Acknowledge(2);
  Connect(kN2, 3);
  Connect(kN3, 3);
  Configuration after = *n1_.raft().log().configuration();
  EXPECT_EQ(after.level, FeatureLevel(3));
  after.level = before.level;
  EXPECT_EQ(after, before);
}

// n3 may be stopped to be started again with an older program.
TEST_F(Levels, AreNotRaisedWhileAMemberIsNotConnected) {
  Connect(kN2, 3);
  Connect(kN3, 3);
  Disconnect(kN3);
  Acknowledge(2);
  EXPECT_EQ(level(), 1u);
  Connect({"n3", Incarnation(99)}, 3);
  EXPECT_EQ(level(), 1u) << "that is no member";
  Connect(kN3, 3);
  EXPECT_EQ(level(), 3u);
}

// Until then a leader does not know whether the configuration that it finds is committed.
TEST_F(Levels, AreNotRaisedBeforeTheTermHasBegun) {
  Connect(kN2, 3);
  Connect(kN3, 3);
  EXPECT_EQ(level(), 1u);
  Acknowledge(2);
  EXPECT_EQ(level(), 3u);
}

TEST_F(Levels, AllowFeaturesOnlyUpToTheCurrentLevel) {
  Acknowledge(2);
  EXPECT_TRUE(n1_.raft().HasFeatureLevel(FeatureLevel(1)));
  EXPECT_FALSE(n1_.raft().HasFeatureLevel(FeatureLevel(2)));
  Connect(kN2, 2);
  Connect(kN3, 2);
  EXPECT_TRUE(n1_.raft().HasFeatureLevel(FeatureLevel(2)));
  EXPECT_FALSE(n1_.raft().HasFeatureLevel(FeatureLevel(3)));
}

// --- A new cluster -------------------------------------------------------------------------------

// The level of the cluster that n1 founds, which knows level 3. The others have said `hellos`.
uint32_t FoundedLevel(const std::string& address, const std::vector<PeerInfo>& hellos) {
  Options options = Knowing(3);
  options.peer_address = address;
  NodeUnderTest n1(RestoredState{}, options);
  n1.Perform([&](Raft* raft, Time now) {
    for (const PeerInfo& hello : hellos) raft->OnPeerConnected(hello);
    raft->Bootstrap(now);
  });
  n1.Persist();
  for (const Member& voter : {kN2, kN3}) {
    n1.Receive(voter, Vote{Term(1), ElectionKind::kBootstrap, Term(1), true}, ClusterId());
  }
  EXPECT_EQ(n1.raft().log().last_index(), Index(1));
  return n1.raft().log().configuration()->level.value();
}

TEST(FoundedLevels, AreTheLowestOfTheMembers) {
  EXPECT_EQ(FoundedLevel("one:1", {{kN2, "", "", FeatureLevel(4)}, {kN3, "", "", FeatureLevel(4)}}),
            3u);
  EXPECT_EQ(FoundedLevel("one:1", {{kN2, "", "", FeatureLevel(2)}, {kN3, "", "", FeatureLevel(3)}}),
            2u);
  EXPECT_EQ(FoundedLevel("one:1", {{kN2, "", "", FeatureLevel(3)}}), 1u) << "n3 has said nothing";
}

TEST(FoundedLevels, DefaultToTheFoundersWithoutHellos) { EXPECT_EQ(FoundedLevel("", {}), 3u); }

// --- Learners ------------------------------------------------------------------------------------

EntryRef WithALearner() {
  ConfigurationEntry entry = *ConfigurationIn(*BootstrapEntry());
  entry.configuration.members[2].role = MemberRole::kLearner;
  return std::make_shared<const Entry>(Entry{{Term(1), Index(1)}, std::move(entry)});
}

// n1 and n2 are voters, and n3 is a learner.
class WithLearner : public Levels {
 protected:
  WithLearner() : Levels(WithALearner()) {}
};

TEST_F(WithLearner, LearnerReceivesEntriesButIsNotInTheQuorum) {
  n1_.Receive(kN3, MakeAppendReply(Term(2), 1, AppendAccepted{Index(2)}));
  EXPECT_EQ(n1_.raft().commit_index(), Index(0));
  n1_.ClearMessages();
  n1_.Propose();
  EXPECT_EQ(n1_.CountMessages<AppendEntries>(), 2u);
  Acknowledge(3);
  EXPECT_EQ(n1_.raft().commit_index(), Index(3));
  EXPECT_FALSE(n1_.raft().CountsTowardQuorum(n1_.raft().peers()[1]));
}

// It applies the same entries as the others.
TEST_F(WithLearner, RaisingTheLevelWaitsForTheLearner) {
  Acknowledge(2);
  Connect(kN2, 3);
  EXPECT_EQ(level(), 1u);
  Connect(kN3, 3);
  EXPECT_EQ(level(), 3u);
}

TEST(Learner, IsNotAskedToVoteAndDoesNotCampaign) {
  NodeUnderTest n1(1, {WithALearner()});
  n1.AdvanceTime(1'000);
  EXPECT_EQ(n1.CountMessages<RequestVote>(), 1u);
  NodeUnderTest n3(HardState{Term(1), {}}, {WithALearner()}, kN3);
  n3.AdvanceTime(1'000);
  n3.Receive(kN1, Vote{Term(1), ElectionKind::kPreVote, Term(2), true});
  n3.Receive(kN2, Vote{Term(1), ElectionKind::kPreVote, Term(2), true});
  EXPECT_EQ(n3.raft().role(), Raft::Role::kFollower);
  EXPECT_EQ(n3.raft().term(), Term(1));
  EXPECT_FALSE(n3.raft().is_unlisted());
}

}  // namespace
}  // namespace tidemark::raft
