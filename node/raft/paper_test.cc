// Tests single sentences of the Raft paper and of docs/internals/consensus.md. One node is real;
// the test plays its peers.
#include <cstdint>
#include <variant>

#include "gtest/gtest.h"
#include "node/raft/testing/node_under_test.h"

namespace tidemark::raft {
namespace {

TEST(Figure2, AFollowerTruncatesOnlyWhereTermsConflict) {
  NodeUnderTest node(2, {BootstrapEntry(), NoOpEntry(2, 2), NoOpEntry(2, 3)});
  node.Receive(
      kN2, MakeAppendEntries(2, At(1, 1), {NoOpEntry(2, 2)}));  // an older message that comes late
  EXPECT_EQ(node.raft().log().last_index(), Index(3));
  node.Receive(kN2, MakeAppendEntries(3, At(2, 2), {NoOpEntry(3, 3)}));
  EXPECT_EQ(node.raft().log().TermAt(Index(3)), Term(3));
}

TEST(Figure2, CommitsNoFurtherThanTheMessageReaches) {
  NodeUnderTest node(2, {BootstrapEntry(), NoOpEntry(2, 2), NoOpEntry(2, 3)});
  node.Receive(kN2, MakeAppendEntries(3, At(1, 1), {}, /*commit_index=*/3));
  EXPECT_EQ(node.raft().commit_index(), Index(1));
}

TEST(Figure2, RejectsAppendFromAStaleTerm) {
  NodeUnderTest node(5, {BootstrapEntry()});
  node.Receive(kN2, MakeAppendEntries(4, At(1, 1), {NoOpEntry(4, 2)}));
  EXPECT_EQ(node.raft().log().last_index(), Index(1));
  EXPECT_EQ(*node.LastMessage<NewerTerm>(), NewerTerm{Term(5)});
  EXPECT_EQ(node.CountMessages<AppendReply>(), 0u) << "it says nothing of the log, and no round";
}

TEST(Figure2, GrantsOneVotePerTermToOneIncarnation) {
  NodeUnderTest node(1, {BootstrapEntry()});
  node.Receive(kN2, RequestVote{ElectionKind::kElection, Term(2), At(1, 1)});
  EXPECT_TRUE(node.LastMessage<Vote>()->granted);
  node.Receive(kN3, RequestVote{ElectionKind::kElection, Term(2), At(1, 1)});
  EXPECT_FALSE(node.LastMessage<Vote>()->granted);
  node.Receive({"n2", Incarnation(99)}, RequestVote{ElectionKind::kElection, Term(2), At(1, 1)});
  EXPECT_FALSE(node.LastMessage<Vote>()->granted);
  node.Receive(kN2, RequestVote{ElectionKind::kElection, Term(2), At(1, 1)});
  EXPECT_TRUE(node.LastMessage<Vote>()->granted);
}

TEST(Figure2, AVoteWaitsForTheDisk) {
  NodeUnderTest node(1, {BootstrapEntry()});
  node.Receive(kN2, RequestVote{ElectionKind::kElection, Term(2), At(1, 1)});
  ASSERT_EQ(node.last_ready().durable_messages.size(), 1u);
  EXPECT_TRUE(node.last_ready().immediate_messages.empty());
  EXPECT_FALSE(node.last_ready().records.empty());
}

TEST(Section541, NoVoteForALogThatIsLessUpToDate) {
  NodeUnderTest node(2, {BootstrapEntry(), NoOpEntry(2, 2)});
  node.Receive(kN2, RequestVote{ElectionKind::kElection, Term(3), At(1, 9)});
  EXPECT_FALSE(node.LastMessage<Vote>()->granted);
  node.Receive(kN3, RequestVote{ElectionKind::kElection, Term(3), At(2, 2)});
  EXPECT_TRUE(node.LastMessage<Vote>()->granted);
}

TEST(Section542, OnlyEntriesOfItsOwnTermAreCommittedByCounting) {
  NodeUnderTest node(2, {BootstrapEntry(), NoOpEntry(2, 2)});
  node.Elect();
  node.Persist();
  node.Receive(kN2, MakeAppendReply(node.raft().term(), 1, AppendAccepted{Index(2)}));
  EXPECT_EQ(node.raft().commit_index(), Index());
  node.Receive(kN2, MakeAppendReply(node.raft().term(), 1, AppendAccepted{Index(3)}));
  EXPECT_EQ(node.raft().commit_index(), Index(3));
}

TEST(Leader, CountsItselfOnlyAfterItsOwnDisk) {
  NodeUnderTest node(1, {BootstrapEntry()});
  node.Elect();
  node.Receive(kN2, MakeAppendReply(node.raft().term(), 1, AppendAccepted{Index(2)}));
  EXPECT_EQ(node.raft().commit_index(), Index());
  node.Persist();
  EXPECT_EQ(node.raft().commit_index(), Index(2));
}

TEST(Leader, IgnoresAcknowledgementFromAStaleTerm) {
  NodeUnderTest node(3, {BootstrapEntry()});
  node.Elect();
  node.Persist();
  node.Receive(kN2, MakeAppendReply(Term(3), 1, AppendAccepted{Index(2)}));
  EXPECT_EQ(node.raft().commit_index(), Index());
}

TEST(Leader, IgnoresAcknowledgementFromAnUnlistedIncarnation) {
  NodeUnderTest node(1, {BootstrapEntry()});
  node.Elect();
  node.Persist();
  node.Receive({"n2", Incarnation(99)},
               MakeAppendReply(node.raft().term(), 1, AppendAccepted{Index(2)}));
  EXPECT_EQ(node.raft().commit_index(), Index());
}

TEST(Leader, IsNotElectedByAnUnnamedIncarnation) {
  NodeUnderTest node(1, {BootstrapEntry()});
  node.AdvanceTime(1'000);
  node.Receive({"n2", Incarnation(99)}, Vote{Term(1), ElectionKind::kPreVote, Term(2), true});
  EXPECT_EQ(node.raft().term(), Term(1));
  node.Receive(kN3, Vote{Term(1), ElectionKind::kPreVote, Term(2), true});
  EXPECT_EQ(node.raft().term(), Term(2));
  node.Persist();
  node.Receive({"n2", Incarnation(99)}, Vote{Term(2), ElectionKind::kElection, Term(2), true});
  EXPECT_FALSE(node.raft().is_leader());
}

TEST(Leader, WithASilentMajorityStepsDown) {
  NodeUnderTest node(1, {BootstrapEntry()});
  node.Elect();
  for (int i = 0; i < 12 && node.raft().is_leader(); ++i) node.AdvanceTime(50);
  EXPECT_FALSE(node.raft().is_leader());
}

TEST(Leader, SendsNoMoreThanItsWindow) {
  NodeUnderTest node(1, {BootstrapEntry()});
  node.Elect();
  node.ClearMessages();
  for (int i = 0; i < 100; ++i) node.Propose();
  // Each of the two peers has one unanswered message from the election.
  EXPECT_EQ(node.message_count(), 2 * (Options().max_inflight_messages - 1));
}

TEST(Leader, SendsNoMoreBytesThanItsWindow) {
  constexpr uint64_t kBytes = 100;
  NodeUnderTest node(RestoredState{HardState{Term(1), {}}, {}, {}, {BootstrapEntry()}},
                     {.max_inflight_bytes = kBytes});
  node.Elect();
  for (int i = 0; i < 100; ++i) node.Propose();
  const Log& log = node.raft().log();
  const auto bytes_before = [&](Index next) {
    return log.BytesAfter(Index(1)) - log.BytesAfter(next.Prev());
  };
  for (const Progress& peer : node.raft().peers()) {
    EXPECT_GT(bytes_before(peer.next_index()), kBytes);
    EXPECT_LE(bytes_before(peer.next_index().Prev()), kBytes);
  }
}

TEST(ReadIndex, IsNotConfirmedByAnAcknowledgementOfAnEarlierRound) {
  NodeUnderTest node(1, {BootstrapEntry()});
  node.Elect();
  node.Persist();
  const Term term = node.raft().term();
  node.Receive(kN2, MakeAppendReply(term, 1, AppendAccepted{Index(2)}));
  node.StartRead();
  const uint64_t round = node.LastMessage<AppendEntries>()->round;
  node.Receive(kN3, MakeAppendReply(term, round - 1, AppendAccepted{Index(2)}));
  EXPECT_TRUE(node.last_ready().confirmed_reads.empty());
  node.Receive(kN3, MakeAppendReply(term, round, AppendAccepted{Index(2)}));
  ASSERT_EQ(node.last_ready().confirmed_reads.size(), 1u);
  EXPECT_EQ(node.last_ready().confirmed_reads[0].read_index, Index(2));
}

TEST(ReadIndex, FailsWhenTheLeaderIsDeposed) {
  NodeUnderTest node(1, {BootstrapEntry()});
  node.Elect();
  const uint64_t read = node.StartRead();
  node.Receive(kN2, MakeAppendReply(Term(9), 1, AppendAccepted{Index(2)}));
  ASSERT_EQ(node.last_ready().failed_reads.size(), 1u);
  EXPECT_EQ(node.last_ready().failed_reads[0], read);
}

TEST(LeaderStickiness, FollowerOfALiveLeaderRejectsVotesAndKeepsItsTerm) {
  NodeUnderTest node(2, {BootstrapEntry()});
  node.Receive(kN2, MakeAppendEntries(2, At(1, 1), {}));
  node.Receive(kN3, RequestVote{ElectionKind::kElection, Term(9), At(8, 8)});
  EXPECT_FALSE(node.LastMessage<Vote>()->granted);
  EXPECT_EQ(node.raft().term(), Term(2));
}

TEST(PreVote, ChangesNothingAtTheVoter) {
  NodeUnderTest node(2, {BootstrapEntry()});
  node.Receive(kN3, RequestVote{ElectionKind::kPreVote, Term(9), At(8, 8)});
  EXPECT_TRUE(node.LastMessage<Vote>()->granted);
  EXPECT_EQ(node.raft().term(), Term(2));
  EXPECT_TRUE(node.last_ready().records.empty());
}

TEST(Bootstrap, ANodeWithALogRefusesAndKeepsItsTerm) {
  NodeUnderTest node(2, {BootstrapEntry()});
  node.Receive(kN2, RequestBootstrap{Term(9), {"n1", "n2", "n3"}});
  EXPECT_FALSE(node.LastMessage<Vote>()->granted);
  EXPECT_EQ(node.raft().term(), Term(2));
}

TEST(Bootstrap, AMajorityDoesNotBootstrap) {
  NodeUnderTest node(0, {});
  node.Perform([](Raft* raft, Time now) { raft->Bootstrap(now); });
  node.Persist();
  node.Receive(kN2, Vote{Term(1), ElectionKind::kBootstrap, Term(1), true});
  EXPECT_FALSE(node.raft().is_leader());
}

TEST(Incarnation, MessageForAFormerIncarnationIsRejectedWithAReply) {
  NodeUnderTest node(2, {BootstrapEntry()});
  const Header header{kN2, {"n1", Incarnation(10)}, kCluster};
  EXPECT_EQ(node.raft().AdmitMessage(Time(), header, nullptr), MessageAdmission::kRefused);
  node.AdvanceTime(0);
  EXPECT_NE(node.LastMessage<WrongIncarnation>(), nullptr);
}

TEST(Cluster, MessageFromAnotherClusterIsRejectedAndReported) {
  NodeUnderTest node(2, {BootstrapEntry()});
  EXPECT_EQ(node.raft().AdmitMessage(Time(), {kN2, kN1, ClusterId(0xdef)}, nullptr),
            MessageAdmission::kRefused);
  node.AdvanceTime(0);
  EXPECT_NE(node.LastMessage<WrongCluster>(), nullptr);
  EXPECT_FALSE(node.events().empty());
}

TEST(Conflict, BacksUpAWholeTermAtATime) {
  NodeUnderTest node(
      4, {BootstrapEntry(), NoOpEntry(2, 2), NoOpEntry(2, 3), NoOpEntry(2, 4), NoOpEntry(4, 5)});
  node.Receive(kN2, MakeAppendEntries(9, At(8, 9), {}));
  const auto* shorter = std::get_if<AppendConflict>(&node.LastMessage<AppendReply>()->result);
  ASSERT_NE(shorter, nullptr);
  EXPECT_EQ(*shorter, (AppendConflict{Index(9), Term(), Index(6)}));
  node.Receive(kN2, MakeAppendEntries(9, At(3, 4), {}));
  EXPECT_EQ(std::get<AppendConflict>(node.LastMessage<AppendReply>()->result),
            (AppendConflict{Index(4), Term(2), Index(2)}));
}

}  // namespace
}  // namespace tidemark::raft
