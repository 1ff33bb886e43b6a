// The leader changes the members (docs/internals/consensus.md, membership). One node, n1, is real.
#include <algorithm>
#include <cstdint>
#include <string>
#include <vector>

#include "gtest/gtest.h"
#include "node/raft/testing/members.h"
#include "node/raft/testing/node_under_test.h"

namespace tidemark::raft {
namespace {

using Peers = std::vector<Member>;

const Member kN3Thrice = ParseNode("n3''");

// n1 leads in term 2, and its first entry is committed. n2 has answered it, and nobody else.
class ChangingLeader : public testing::Test {
 protected:
  explicit ChangingLeader(const Options& options = {}, const std::string& members = "n1 n2 n3")
      : n1_(MakeRestoredState({MakeConfigurationEntry(1, 1, members)}), options) {
    n1_.Elect();
    n1_.Persist();
    Answer(kN2, 2);
  }

  void Want(const std::string& members) {
    n1_.Perform([&](Raft* raft, Time now) {
      raft->SetTargetMembership(now, ParseTargetMembership(members));
    });
  }
  // `peer` has n1's log up to `match`.
  void Answer(const Member& peer, uint64_t match) {
    if (const auto* append = n1_.LastMessage<AppendEntries>()) round_ = append->round;
    n1_.Receive(peer, MakeAppendReply(n1_.raft().term(), round_, AppendAccepted{Index(match)}));
  }
  // A heartbeat. The peers have everything that n1 has sent before.
  void Beat(const Peers& peers, int times = 1) {
    for (int i = 0; i < times; ++i) {
      n1_.AdvanceTime(50);
      Settle(peers);
    }
  }
  void Settle(const Peers& peers) {
    n1_.Persist();
    for (const Member& peer : peers) Answer(peer, last());
  }
  // Lets heartbeats pass until n1 has this configuration. The peers have not answered that one.
  bool Reaches(const std::string& configuration, const Peers& peers, int beats = 50) {
    for (int i = 0; i < beats; ++i) {
      n1_.AdvanceTime(50);
      if (members() == configuration) return true;
      Settle(peers);
      if (members() == configuration) return true;
    }
    return false;
  }
  bool CanLose(const NodeId& node) {
    bool can = false;
    n1_.Perform([&](Raft* raft, Time now) { can = raft->HasQuorumWithout(now, node); });
    return can;
  }
  bool HandsOver(const NodeId& node) {
    bool does = false;
    n1_.Perform([&](Raft* raft, Time now) { does = raft->TransferLeadership(now, node); });
    return does;
  }
  void Connect(const Member& node, const std::string& address, uint32_t level = 1) {
    n1_.Perform(
        [&](Raft* raft, Time) { raft->OnPeerConnected({node, address, "", FeatureLevel(level)}); });
  }

  std::string members() { return FormatMembers(*n1_.raft().log().configuration()); }
  uint64_t last() { return n1_.raft().log().last_index().value(); }
  uint64_t committed() { return n1_.raft().commit_index().value(); }

  NodeUnderTest n1_;
  uint64_t round_ = 0;
};

// --- Joining -------------------------------------------------------------------------------------

TEST_F(ChangingLeader, AddsANodeAsALearnerUntilItCatchesUp) {
  Want("n1 n2 n3 n4");
  Beat({kN2, kN3}, 20);
  EXPECT_EQ(members(), "n1 n2 n3") << "n4 has not answered";
  Beat({kN2, kN3, kN4}, 2);
  EXPECT_EQ(members(), "n1 n2 n3 (n4)");
  Beat({kN2, kN3, kN4}, 8);
  EXPECT_EQ(members(), "n1 n2 n3 (n4)");
  EXPECT_TRUE(Reaches("n1 n2 n3 n4 < n1 n2 n3 (n4)", {kN2, kN3, kN4}, 3));
  Settle({kN2, kN3, kN4});
  EXPECT_EQ(members(), "n1 n2 n3 n4");
}

// Somebody gave a wrong address, and took the addition back.
TEST_F(ChangingLeader, ForgetsANodeThatNeverAnswered) {
  const auto knows_n4 = [this] {
    const std::vector<Progress>& peers = n1_.raft().peers();
    return std::ranges::any_of(peers,
                               [](const Progress& peer) { return peer.member().id == "n4"; });
  };
  Want("n1 n2 n3 n4");
  Beat({kN2, kN3}, 20);
  EXPECT_TRUE(knows_n4());
  Want("n1 n2 n3");
  Beat({kN2, kN3}, 2);
  EXPECT_FALSE(knows_n4());
}

TEST_F(ChangingLeader, DoesNotPromoteANodeThatLags) {
  Want("n1 n2 n3 n4");
  for (int i = 0; i < 40; ++i) {
    n1_.Propose();
    Beat({kN2, kN3});
    Answer(kN4, 2);
  }
  EXPECT_EQ(members(), "n1 n2 n3 (n4)");
}

// As long as nobody writes, it lacks nothing.
TEST_F(ChangingLeader, DoesNotPromoteANodeThatHasDied) {
  Want("n1 n2 n3 n4");
  Beat({kN2, kN3, kN4}, 5);
  Beat({kN2, kN3}, 60);
  EXPECT_EQ(members(), "n1 n2 n3 (n4)");
}

TEST_F(ChangingLeader, DoesNotPromoteAPermanentLearner) {
  Want("n1 n2 n3 (n4)");
  Beat({kN2, kN3, kN4}, 30);
  EXPECT_EQ(members(), "n1 n2 n3 (n4)");
  Want("n1 n2 (n3) (n4)");
  EXPECT_TRUE(Reaches("n1 n2 (n3) (n4)", {kN2, kN3, kN4})) << "n3 stays, without a vote";
}

// --- One change ----------------------------------------------------------------------------------

TEST_F(ChangingLeader, NeedsAMajorityOfTheOldVotersAndOneOfTheNew) {
  Want("n1 n4 n5");
  ASSERT_TRUE(Reaches("n1 n4 n5 < n1 n2 n3 (n4) (n5)", {kN2, kN3, kN4, kN5}));
  n1_.Persist();
  const uint64_t joint = last();
  Answer(kN4, joint);
  Answer(kN5, joint);
  EXPECT_LT(committed(), joint) << "of the old voters only n1 has it";
  Answer(kN2, joint);
  EXPECT_EQ(committed(), joint);
  EXPECT_EQ(members(), "n1 n4 n5 - n2 n3");
}

TEST_F(ChangingLeader, DoesNotLeaveOutTheNewVoters) {
  Want("n1 n4 n5");
  ASSERT_TRUE(Reaches("n1 n4 n5 < n1 n2 n3 (n4) (n5)", {kN2, kN3, kN4, kN5}));
  n1_.Persist();
  const uint64_t joint = last();
  Answer(kN2, joint);
  Answer(kN3, joint);
  EXPECT_LT(committed(), joint) << "of the new voters only n1 has it";
}

TEST_F(ChangingLeader, ReadsWithAMajorityOfEach) {
  Want("n1 n4 n5");
  ASSERT_TRUE(Reaches("n1 n4 n5 < n1 n2 n3 (n4) (n5)", {kN2, kN3, kN4, kN5}));
  const uint64_t before = last() - 1;
  const uint64_t read = n1_.StartRead();
  for (const Member& peer : {kN4, kN5, kN2}) Answer(peer, before);  // the round before
  Answer(kN4, before);
  Answer(kN5, before);
  EXPECT_FALSE(n1_.IsReadConfirmed(read));
  Answer(kN2, before);
  EXPECT_TRUE(n1_.IsReadConfirmed(read));
}

TEST_F(ChangingLeader, MakesOneChangeAfterTheOther) {
  Beat({kN2, kN3});
  Want("n1 n2");
  Beat({});
  EXPECT_EQ(members(), "n1 n2 < n1 n2 n3");
  const uint64_t joint = last();
  Want("n1 n3");
  Beat({}, 3);
  EXPECT_EQ(last(), joint);
  Settle({kN2});
  EXPECT_EQ(members(), "n1 n2 - n3");
}

// --- Who must answer -----------------------------------------------------------------------------

// n3 is down. n1 was just elected, and has not missed an answer yet.
TEST_F(ChangingLeader, DefersAChangeThatWouldLoseTheQuorum) {
  Want("n1 n3");
  Beat({kN2}, 30);
  EXPECT_EQ(members(), "n1 n2 n3");
  EXPECT_FALSE(CanLose("n2"));
  EXPECT_TRUE(CanLose("n3"));
  Beat({kN2, kN3}, 3);
  EXPECT_EQ(members(), "n1 n3 - n2");
}

// n3 is down, and the operator has forced the removal of n2.
TEST_F(ChangingLeader, LetsOthersJoinWhileARemovalWaits) {
  Want("n1 n3 n4");
  Beat({kN2, kN4}, 40);
  EXPECT_EQ(members(), "n1 n3 n4 - n2");
}

TEST_F(ChangingLeader, ReplacesAllMembersWithoutAVoterAlone) {
  Want("n4 n5 n6");
  Beat({kN2, kN3, kN4}, 30);
  EXPECT_EQ(members(), "n1 n2 n3 n4");
  Beat({kN2, kN3, kN4, kN5, kN6}, 30);
  EXPECT_EQ(members(), "n4 n5 n6 - n1 n2 n3");
}

TEST_F(ChangingLeader, ReplacesANodeWhenTheOtherHasCaughtUp) {
  Want("n1 n2 n3>n4 n4");
  Beat({kN2, kN3, kN4}, 5);
  EXPECT_EQ(members(), "n1 n2 n3 (n4)");
  EXPECT_TRUE(Reaches("n1 n2 n4 < n1 n2 n3 (n4)", {kN2, kN3, kN4}));
  Settle({kN2, kN3, kN4});
  EXPECT_EQ(members(), "n1 n2 n4 - n3");
}

// The leader was to replace a learner, and was promoted before that happened.
TEST_F(ChangingLeader, ReplacesALearnerItself) {
  Want("n1 n2 (n3)>n1");
  Beat({kN2, kN3}, 2);
  EXPECT_EQ(members(), "n1 n2 - n3");
}

TEST_F(ChangingLeader, HandsOverOnlyToAVoterThatAnswers) {
  Want("n1 n2 n3 (n4)");
  Beat({kN2, kN4}, 20);
  EXPECT_FALSE(HandsOver("n3")) << "it is down";
  EXPECT_FALSE(HandsOver("n4")) << "it has no vote";
  EXPECT_FALSE(HandsOver("n9"));
  EXPECT_FALSE(n1_.raft().is_transferring());
  EXPECT_TRUE(HandsOver("n2"));
  EXPECT_TRUE(n1_.raft().is_transferring());
  EXPECT_TRUE(HandsOver("")) << "it does so already";
}

// --- A leader that leaves ------------------------------------------------------------------------

class LeavingLeader : public ChangingLeader {
 protected:
  LeavingLeader() {
    Beat({kN2, kN3});
    Want("n2 n3");
    Beat({});
    EXPECT_EQ(members(), "n2 n3 < n1 n2 n3");
    Settle({kN2, kN3});
    EXPECT_EQ(members(), "n2 n3 - n1");
    n1_.Persist();
  }
};

TEST_F(LeavingLeader, DoesNotCountItself) {
  Answer(kN2, last());
  EXPECT_LT(committed(), last());
  EXPECT_TRUE(n1_.raft().is_leader());
  Answer(kN3, last());
  EXPECT_EQ(committed(), last());
}

TEST_F(LeavingLeader, HandsOverWhenItsRemovalIsCommitted) {
  const uint64_t removal = last();
  Beat({});
  EXPECT_FALSE(n1_.raft().is_transferring());
  Settle({kN2, kN3});
  Beat({});
  EXPECT_EQ(n1_.CountMessages<TimeoutNow>(), 1u);
  n1_.ClearMessages();
  n1_.Receive(kN2, MakeAppendEntries(3, At(2, removal), {NoOpEntry(3, removal + 1)}, removal));
  EXPECT_EQ(n1_.events().back(), Event(RemovedFromCluster{kCluster, Index(removal)}));
  n1_.AdvanceTime(10'000);
  n1_.Persist();
  EXPECT_EQ(n1_.message_count(), 0u);
}

TEST_F(LeavingLeader, StepsDownIfNobodyTakesOver) {
  Beat({kN2, kN3}, 20);
  EXPECT_FALSE(n1_.raft().is_leader());
  EXPECT_TRUE(n1_.raft().removal_index());
}

// --- Incarnations --------------------------------------------------------------------------------

TEST_F(ChangingLeader, ReadmitsAWipedNode) {
  Want("n1 n2 n3");
  Beat({kN2, kN3NewIncarnation}, 8);
  EXPECT_EQ(members(), "n1 n2 n3");
  ASSERT_TRUE(Reaches("n1 n2 n3' < n1 n2 n3", {kN2, kN3NewIncarnation}));
  n1_.Persist();
  const uint64_t joint = last();
  Answer(kN3NewIncarnation, joint);
  EXPECT_LT(committed(), joint) << "it has acknowledged nothing for its former incarnation";
  Answer(kN2, joint);
  EXPECT_EQ(members(), "n1 n2 n3' - n3");
}

TEST_F(ChangingLeader, WaitsBeforeReadmittingANodeAgain) {
  Want("n1 n2 n3");
  Beat({kN2, kN3NewIncarnation}, 20);
  EXPECT_EQ(members(), "n1 n2 n3' - n3");
  Beat({kN2, kN3Thrice}, 100);
  EXPECT_EQ(members(), "n1 n2 n3' - n3");
  Beat({kN2, kN3Thrice}, 120);
  EXPECT_EQ(members(), "n1 n2 n3'' - n3 n3'");
}

// Somebody has started a second process under the name of n3.
TEST_F(ChangingLeader, DoesNotReplaceALiveIncarnation) {
  Want("n1 n2 n3");
  for (int i = 0; i < 20; ++i) {
    Beat({kN2, kN3NewIncarnation}, 6);
    Beat({kN2, kN3});
  }
  EXPECT_EQ(members(), "n1 n2 n3");
}

Options WithoutReadmission() {
  Options options;
  options.readmit = false;
  return options;
}

class StrictLeader : public ChangingLeader {
 protected:
  StrictLeader() : ChangingLeader(WithoutReadmission()) {}
};

TEST_F(StrictLeader, GivesNobodyTheVoteOfAFormerIncarnation) {
  Want("n1 n2 n3");
  Beat({kN2, kN3NewIncarnation}, 50);
  EXPECT_EQ(members(), "n1 n2 n3");
}

// --- What nodes say of themselves ----------------------------------------------------------------

TEST_F(ChangingLeader, RecordsTheAddressesOfItsMembers) {
  Want("n1 n2 n3");
  Connect(kN2, "two:1");
  Connect(kN3NewIncarnation, "stranger:1");
  Beat({kN2, kN3}, 2);
  const Configuration& now = *n1_.raft().log().configuration();
  EXPECT_EQ(now.Find("n2")->peer_address, "two:1");
  EXPECT_EQ(now.Find("n3")->peer_address, "") << "another process under its name said this";
  EXPECT_EQ(members(), "n1 n2 n3");
}

Options OfLevel2() {
  Options options;
  options.newest_level = FeatureLevel(2);
  return options;
}

class NewLeader : public ChangingLeader {
 protected:
  NewLeader() : ChangingLeader(OfLevel2()) {}
};

TEST_F(NewLeader, DoesNotAddANodeBelowTheClusterLevel) {
  Connect(kN2, "", 2);
  Connect(kN3, "", 2);
  Beat({kN2, kN3});
  Want("n1 n2 n3 n4");
  Connect(kN4, "", 1);
  Beat({kN2, kN3, kN4}, 20);
  EXPECT_EQ(members(), "n1 n2 n3");
  Connect(kN4, "", 2);
  Beat({kN2, kN3, kN4}, 20);
  EXPECT_EQ(members(), "n1 n2 n3 n4");
}

// --- Removed members and learners
// ------------------------------------------------------------------

TEST_F(ChangingLeader, SendsAMemberItsRemovalAndForgetsItThen) {
  Beat({kN2, kN3});
  Want("n1 n2");
  Beat({kN2, kN3}, 2);
  EXPECT_EQ(members(), "n1 n2 - n3");
  EXPECT_EQ(n1_.raft().peers().size(), 2u);
  Beat({kN2}, 12);
  EXPECT_EQ(n1_.raft().peers().size(), 1u);
}

// n3 was emptied, and says nothing before it hears a leader.
TEST_F(ChangingLeader, ContactsARemovedNodeThatIsAddedAgain) {
  Beat({kN2, kN3});
  Want("n1 n2");
  Beat({kN2, kN3}, 2);
  Beat({kN2}, 12);
  Want("n1 n2 n3");
  Beat({kN2}, 12);
  EXPECT_EQ(n1_.raft().peers().size(), 2u);
  n1_.Receive(kN3NewIncarnation, WrongIncarnation{});
  EXPECT_TRUE(Reaches("n1 n2 (n3') - n3", {kN2, kN3NewIncarnation})) << members();
}

// The term of a node without a vote does not count, and it cannot come back from it by itself.
TEST_F(ChangingLeader, IgnoresTheHigherTermOfAnEmptyLearner) {
  Want("n1 n2 n3 (n4)");
  Beat({kN2, kN3, kN4}, 3);
  ASSERT_EQ(members(), "n1 n2 n3 (n4)");
  n1_.Receive(kN4, NewerTerm{Term(5)}, ClusterId());
  EXPECT_TRUE(n1_.raft().is_leader());
  EXPECT_EQ(n1_.CountMessages<UnlistedNotice>(), 1u);
}

}  // namespace
}  // namespace tidemark::raft
