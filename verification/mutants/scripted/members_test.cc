// Changes of the members in rare situations. One node, n1, is real.
#include "node/raft/testing/members.h"

#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "gtest/gtest.h"
#include "node/raft/testing/node_under_test.h"

namespace tidemark::mutants {

using raft::AppendAccepted;
using raft::AppendEntries;
using raft::ElectionKind;
using raft::FormatMembers;
using raft::kN2;
using raft::kN3;
using raft::kN4;
using raft::MakeAppendReply;
using raft::MakeConfigurationEntry;
using raft::NodeUnderTest;
using raft::Options;
using raft::ParseTargetMembership;
using raft::Raft;
using raft::RestoredState;
using raft::TimeoutNow;
using raft::Vote;

namespace {

// n1 leads n2 and n3 in term 2.
class LeaderOfMembers : public testing::Test {
 protected:
  LeaderOfMembers() : n1_(1, {MakeConfigurationEntry(1, 1, "n1 n2 n3")}) {
    n1_.Elect();
    for (int i = 0; i < 3; ++i) Beat();
  }

  struct Heartbeat {
    uint64_t round = 0;
    Index last;
  };

  void Want(const std::string& members) {
    n1_.Perform([&](Raft* raft, Time now) {
      raft->SetTargetMembership(now, ParseTargetMembership(members));
    });
  }
  void Answer(const Member& peer, const Heartbeat& to) {
    n1_.Receive(peer, MakeAppendReply(Term(2), to.round, AppendAccepted{to.last}));
  }
  // n2 and n3 have everything at once.
  void Beat() {
    n1_.AdvanceTime(50);
    n1_.Persist();
    beats_.push_back({n1_.LastMessage<AppendEntries>()->round, n1_.raft().log().last_index()});
    for (const Member& peer : {kN2, kN3}) Answer(peer, beats_.back());
  }

  NodeUnderTest n1_;
  std::vector<Heartbeat> beats_;
};

TEST_F(LeaderOfMembers, HandsOverThoughAnEarlierTransferHasFailed) {
  n1_.Perform([](Raft* raft, Time now) { raft->TransferLeadership(now, "n2"); });
  for (int i = 0; i < 20; ++i) Beat();
  ASSERT_TRUE(n1_.raft().is_leader());
  ASSERT_EQ(n1_.CountMessages<TimeoutNow>(), 1u);
  Want("n2 n3");
  for (int i = 0; i < 5; ++i) Beat();
  EXPECT_EQ(n1_.CountMessages<TimeoutNow>(), 2u);
}

// n4 answers after 400 ms, and clients write all the time.
TEST_F(LeaderOfMembers, PromotesANodeThatIsFarAway) {
  Want("n1 n2 n3 n4");
  for (int i = 0; i < 60; ++i) {
    n1_.Propose();
    Beat();
    if (beats_.size() > 8) Answer(kN4, beats_[beats_.size() - 9]);
  }
  EXPECT_EQ(FormatMembers(*n1_.raft().log().configuration()), "n1 n2 n3 n4");
}

TEST(Learners, FoundAClusterWithAVoter) {
  Options options;
  options.learners = {"n1", "n2", "n3"};
  NodeUnderTest n1(RestoredState(), options);
  n1.Perform([](Raft* raft, Time now) { raft->Bootstrap(now); });
  n1.Persist();
  for (const Member& peer : {kN2, kN3}) {
    n1.Receive(peer, Vote{Term(1), ElectionKind::kBootstrap, Term(1), true}, ClusterId());
  }
  ASSERT_TRUE(n1.raft().is_leader());
  EXPECT_EQ(FormatMembers(*n1.raft().log().configuration()), "n1 (n2) (n3)");
}

}  // namespace
}  // namespace tidemark::mutants
