// Tests full disks: writes are refused before they are in any log, reads continue, and writes work
// again as soon as there is room.
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "gtest/gtest.h"
#include "node/server/testing/cluster.h"
#include "node/server/testing/sessions.h"
#include "protocol/requests.h"

namespace tidemark::server {

using protocol::Error;
using protocol::ErrorCode;
using protocol::Reason;
using protocol::ReplyBody;
using protocol::WriteRequest;

namespace {

using testing::AsError;
using testing::Cluster;
using testing::CommitIndexOf;
using testing::ValueOf;

class LittleRoom : public testing::Sessions {
 protected:
  void FillDisks() {
    for (const char* node : {"n1", "n2", "n3"}) cluster_.disk(node).free_bytes = 0;
    cluster_.AdvanceTime(200);
  }
  void FreeDisks() {
    for (const char* node : {"n1", "n2", "n3"}) cluster_.disk(node).free_bytes = 1'000'000;
    cluster_.AdvanceTime(1'000);
  }
};

TEST_F(LittleRoom, FullLeaderRejectsLocalWrites) {
  FillDisks();
  const Error error = AsError(cluster_.Write("n1", "x", "1"));
  EXPECT_EQ(error.code, ErrorCode::kUnavailable);
  EXPECT_EQ(error.reason, Reason::kNoRoom);
  EXPECT_EQ(ValueOf(cluster_.Read("n1", "x")), "0");
  EXPECT_EQ(ValueOf(cluster_.Read("n2", "x")), "0");
  FreeDisks();
  EXPECT_NE(CommitIndexOf(cluster_.Write("n1", "x", "2")), 0u);
  EXPECT_EQ(ValueOf(cluster_.Read("n3", "x")), "2") << "what was refused has not happened";
}

// The write that comes meanwhile waits for the next leader.
TEST_F(LittleRoom, FullLeaderHandsOverToAPeerWithSpace) {
  cluster_.AdvanceTime(10'000);
  ASSERT_EQ(cluster_.leader(), "n1");
  cluster_.disk("n1").free_bytes = 0;
  ASSERT_TRUE(
      cluster_.AdvanceUntil([&] { return cluster_.node("n1").raft().is_transferring(); }, 200));
  EXPECT_NE(CommitIndexOf(cluster_.Write("n1", "x", "1")), 0u);
  EXPECT_NE(cluster_.leader(), "n1");
}

// n2 must register a writer first, for which there is no room either. The write itself was not
// sent.
TEST_F(LittleRoom, FullLeaderRejectsAFollowersFirstWrite) {
  FillDisks();
  EXPECT_EQ(AsError(cluster_.Write("n2", "x", "1")).reason, Reason::kNoRoom);
  FreeDisks();
  EXPECT_NE(CommitIndexOf(cluster_.Write("n2", "x", "2")), 0u);
}

// The first write that is forwarded may arrive twice, so it waits; those that come now are refused.
TEST_F(LittleRoom, FullLeaderRejectsForwardedWrites) {
  cluster_.Write("n2", "x", "0");
  FillDisks();
  const int64_t first = cluster_.Send("n2", WriteRequest{protocol::Write{"x", "1"}, {}});
  cluster_.AdvanceTime(50);
  EXPECT_EQ(AsError(cluster_.Write("n2", "x", "2")).reason, Reason::kNoRoom);
  EXPECT_EQ(cluster_.FindReplyBody(first), nullptr);
  FreeDisks();
  ASSERT_NE(cluster_.FindReplyBody(first), nullptr);
  EXPECT_NE(CommitIndexOf(*cluster_.FindReplyBody(first)), 0u);
}

// The disk is not full but is making more room, and writes wait for it.
TEST_F(LittleRoom, WritesWaitWhileSpaceIsAllocated) {
  cluster_.Write("n2", "x", "0");
  for (const char* node : {"n1", "n2", "n3"}) cluster_.disk(node).reports_full = false;
  FillDisks();
  const int64_t own = cluster_.Send("n1", WriteRequest{protocol::Write{"x", "1"}, {}});
  const int64_t other = cluster_.Send("n2", WriteRequest{protocol::Write{"y", "2"}, {}});
  cluster_.AdvanceTime(1'000);
  EXPECT_EQ(cluster_.FindReplyBody(own), nullptr);
  EXPECT_EQ(cluster_.FindReplyBody(other), nullptr);
  FreeDisks();
  ASSERT_NE(cluster_.FindReplyBody(own), nullptr);
  EXPECT_NE(CommitIndexOf(*cluster_.FindReplyBody(own)), 0u);
  ASSERT_NE(cluster_.FindReplyBody(other), nullptr);
  EXPECT_NE(CommitIndexOf(*cluster_.FindReplyBody(other)), 0u);
}

// n1 gets room in the step that deposes it. The waiting writes are handled before it notices that
// it no longer leads, and it must not append them.
TEST_F(LittleRoom, DeposedLeaderDoesNotUseNewSpace) {
  cluster_.Write("n2", "x", "0");
  for (const char* node : {"n1", "n2", "n3"}) cluster_.disk(node).reports_full = false;
  FillDisks();
  cluster_.Send("n2", WriteRequest{protocol::Write{"y", "2"}, {}});
  cluster_.AdvanceTime(50);
  const raft::Raft& n1 = cluster_.node("n1").raft();
  const raft::Raft& n2 = cluster_.node("n2").raft();
  ASSERT_TRUE(n1.is_leader());
  raft::AppendEntries news;
  news.term = n1.term().Next();
  std::vector<Input> inputs;
  inputs.emplace_back(PeerMessage{{n2.self(), n1.self(), n2.cluster()}, news});
  inputs.emplace_back(FreeSpaceReport{1'000, 1'000'000, false});
  cluster_.DeliverTogether("n1", std::move(inputs));
  EXPECT_FALSE(n1.is_leader());
  FreeDisks();
  EXPECT_NE(CommitIndexOf(cluster_.Write("n3", "x", "3")), 0u);
}

// n2 has failed and cannot repeat the request.
TEST_F(LittleRoom, ForwardedWriteWaitsForSpaceAtTheLeader) {
  cluster_.Write("n2", "x", "0");
  for (const char* node : {"n1", "n2", "n3"}) cluster_.disk(node).reports_full = false;
  FillDisks();
  cluster_.Send("n2", WriteRequest{protocol::Write{"y", "2"}, {}});
  cluster_.AdvanceTime(50);
  cluster_.Kill("n2");
  FreeDisks();
  EXPECT_EQ(ValueOf(cluster_.Read("n1", "y")), "2");
}

TEST_F(LittleRoom, FullFollowerLagsWithoutBlockingWrites) {
  cluster_.disk("n3").free_bytes = 0;
  cluster_.AdvanceTime(200);
  const uint64_t index = CommitIndexOf(cluster_.Write("n1", "x", "1"));
  ASSERT_NE(index, 0u);
  cluster_.AdvanceTime(500);
  EXPECT_LT(cluster_.node("n3").raft().log().last_index().value(), index);
  cluster_.disk("n3").free_bytes = 1'000'000;
  cluster_.AdvanceTime(1'000);
  EXPECT_EQ(cluster_.node("n3").applied_index(), cluster_.node("n1").applied_index());
}

TEST_F(LittleRoom, FullNodesStillVote) {
  FillDisks();
  const uint64_t term = cluster_.node("n1").raft().term().value();
  cluster_.Restart("n1");
  cluster_.disk("n2").free_bytes = 1'000'000;
  cluster_.AdvanceTime(3'000);
  EXPECT_EQ(cluster_.leader(), "n2") << "only n2 has room for a term's first entry";
  EXPECT_GT(cluster_.node("n3").raft().term().value(), term);
}

TEST_F(LittleRoom, ReserveIsForNewTermsNotWritesOrTicks) {
  cluster_.Ask("n1", WriteRequest{protocol::Write{"y", "1", {}, 3'600'000}, {}});
  cluster_.AdvanceTime(100);
  cluster_.Kill("n3");
  const Index last = Log("n1").last_index();
  cluster_.DeliverTogether("n1", {FreeSpaceReport{1'000, raft::kReservedDiskBytes, true}});
  EXPECT_EQ(AsError(cluster_.Write("n1", "x", "1")).reason, Reason::kNoRoom);
  cluster_.AdvanceTime(25'000);
  EXPECT_EQ(Log("n1").last_index(), last);
  ASSERT_EQ(cluster_.leader(), "n1") << "n2 could write nothing without n1";
  for (int election = 0; election < 5; ++election) {
    cluster_.Kill("n2");
    cluster_.AdvanceTime(1'000);
    cluster_.Restart("n2");
    cluster_.AdvanceTime(3'000);
    EXPECT_EQ(ValueOf(cluster_.Read("n1", "x")), "0");
    EXPECT_EQ(ValueOf(cluster_.Read("n2", "x")), "0");
  }
}

// --- Followers' full disks ----------------------------------------------------------------------

// n1 leads, the disks of the others are full, and only five commands may be uncommitted.
class LongTail : public testing::Sessions {
 protected:
  static Cluster::Setup OfFive() {
    Cluster::Setup setup;
    setup.options.raft.max_uncommitted_entries = 5;
    return setup;
  }
  LongTail() : Sessions(OfFive()) {
    cluster_.Write("n2", "x", "0");
    client_ = RegisterClient("n1");
    cluster_.AdvanceTime(200);
    for (const char* node : {"n2", "n3"}) cluster_.disk(node).free_bytes = 0;
    cluster_.AdvanceTime(200);
  }
  void Fill(int count = 5) {
    for (int i = 0; i < count; ++i) {
      cluster_.Send("n1", WriteRequest{protocol::Write{"y", "1"}, {}});
    }
  }
  void FreeDisks() {
    for (const char* node : {"n2", "n3"}) cluster_.disk(node).free_bytes = 1'000'000;
    cluster_.AdvanceTime(1'000);
  }
  void ExpectOverloaded(const ReplyBody& reply) {
    EXPECT_EQ(AsError(reply).code, ErrorCode::kUnavailable) << ValueOf(reply);
    EXPECT_EQ(AsError(reply).reason, Reason::kOverloaded);
    EXPECT_EQ(AsError(reply).retry_after_ms, 250);
  }
  uint64_t Uncommitted() const {
    return Log("n1").last_index().value() - cluster_.node("n1").raft().commit_index().value();
  }

  testing::RegisteredClient client_;
};

TEST_F(LongTail, RejectsWritesBeyondTheLimit) {
  Fill();
  for (int i = 0; i < 600; ++i) {
    ExpectOverloaded(cluster_.Write("n1", "x", "9"));
    cluster_.Send("n2", WriteRequest{protocol::Write{"x", "8"}, {}});
    cluster_.AdvanceTime(100);
    ASSERT_EQ(Uncommitted(), 5u);
  }
  EXPECT_EQ(ValueOf(cluster_.Read("n1", "x")), "0") << "reads go on";
  FreeDisks();
  EXPECT_EQ(ValueOf(cluster_.Read("n1", "y")), "1");
  EXPECT_NE(CommitIndexOf(cluster_.Write("n1", "x", "2")), 0u);
  EXPECT_EQ(ValueOf(cluster_.Read("n3", "x")), "2") << "what was refused has not happened";
}

// The first write that is forwarded may arrive twice, so it waits; those that come now are refused.
TEST_F(LongTail, FollowerRejectsWritesBeforeForwarding) {
  Fill();
  const int64_t first = cluster_.Send("n2", WriteRequest{protocol::Write{"x", "1"}, {}});
  cluster_.AdvanceTime(50);
  ExpectOverloaded(cluster_.Write("n2", "x", "2"));
  EXPECT_EQ(cluster_.FindReplyBody(first), nullptr);
  FreeDisks();
  ASSERT_NE(cluster_.FindReplyBody(first), nullptr);
  EXPECT_NE(CommitIndexOf(*cluster_.FindReplyBody(first)), 0u);
}

TEST_F(LongTail, ForwardedWriteTimesOutAsIndefinite) {
  Fill();
  const int64_t first = cluster_.Send("n2", WriteRequest{protocol::Write{"x", "1"}, {}});
  cluster_.AdvanceTime(11'000);
  ASSERT_NE(cluster_.FindReplyBody(first), nullptr);
  EXPECT_EQ(AsError(*cluster_.FindReplyBody(first)).code, ErrorCode::kIndefinite);
}

// n3 has no writer yet, so it has not sent the write.
TEST_F(LongTail, RejectsAFollowersFirstWrite) {
  Fill();
  ExpectOverloaded(cluster_.Write("n3", "x", "1"));
}

// The retry may succeed, because the first attempt may.
TEST_F(LongTail, DoesNotRejectARetryOfAnUncommittedWrite) {
  Fill(4);
  const int64_t first = cluster_.Send("n2", testing::PutWithId("1", client_.Id(1, 1)));
  cluster_.AdvanceTime(50);
  ASSERT_EQ(Uncommitted(), 5u);
  const int64_t second = cluster_.Send("n1", testing::PutWithId("1", client_.Id(1, 1)));
  ExpectOverloaded(cluster_.Ask("n1", testing::PutWithId("2", client_.Id(2, 1))));
  EXPECT_EQ(cluster_.FindReplyBody(second), nullptr);
  FreeDisks();
  ASSERT_NE(cluster_.FindReplyBody(second), nullptr);
  EXPECT_NE(CommitIndexOf(*cluster_.FindReplyBody(second)), 0u);
  EXPECT_EQ(CommitIndexOf(*cluster_.FindReplyBody(second)),
            CommitIndexOf(*cluster_.FindReplyBody(first)));
}

// n2 has answered with error 13. Its disk is full, and only n1 has the write.
TEST_F(LongTail, DoesNotRejectARetryOfAForwardedWrite) {
  Fill(4);
  cluster_.Send("n2", testing::PutWithId("1", client_.Id(1, 1)));
  cluster_.AdvanceTime(11'000);
  cluster_.Send("n2", WriteRequest{protocol::Write{"y", "2"}, {}});
  cluster_.AdvanceTime(50);
  ExpectOverloaded(cluster_.Write("n2", "y", "3"));
  const int64_t again = cluster_.Send("n2", testing::PutWithId("1", client_.Id(1, 1)));
  EXPECT_EQ(cluster_.FindReplyBody(again), nullptr);
  FreeDisks();
  ASSERT_NE(cluster_.FindReplyBody(again), nullptr);
  EXPECT_NE(CommitIndexOf(*cluster_.FindReplyBody(again)), 0u);
}

// The entries in a new leader's log may or may not be committed, which one round trip will show.
TEST_F(LongTail, WritesWaitForANewLeadersFirstCommit) {
  FreeDisks();
  for (const char* node : {"n1", "n2", "n3"}) cluster_.Restart(node);
  ASSERT_TRUE(cluster_.AdvanceUntil([&] { return !cluster_.leader().empty(); }));
  const NodeId leader = cluster_.leader();
  ASSERT_FALSE(cluster_.node(leader).raft().has_committed_in_term());
  const int64_t own = cluster_.Send(leader, WriteRequest{protocol::Write{"x", "1"}, {}});
  const int64_t other =
      cluster_.Send(cluster_.follower(), WriteRequest{protocol::Write{"y", "2"}, {}});
  cluster_.AdvanceTime(50);
  for (const int64_t write : {own, other}) {
    ASSERT_NE(cluster_.FindReplyBody(write), nullptr);
    EXPECT_NE(CommitIndexOf(*cluster_.FindReplyBody(write)), 0u)
        << ValueOf(*cluster_.FindReplyBody(write));
  }
}

// Clients of a former leader wait at n2, which leads now and has the former leader's entries.
TEST_F(LongTail, WriteForwardedToAFormerLeaderEventuallyCommits) {
  Fill();
  const int64_t write = cluster_.Send("n2", WriteRequest{protocol::Write{"x", "1"}, {}});
  cluster_.AdvanceTime(50);
  cluster_.Kill("n1");
  for (const char* node : {"n2", "n3"}) cluster_.disk(node).free_bytes = 1'000'000;
  cluster_.AdvanceTime(3'000);
  ASSERT_NE(cluster_.FindReplyBody(write), nullptr);
  EXPECT_NE(CommitIndexOf(*cluster_.FindReplyBody(write)), 0u);
}

}  // namespace
}  // namespace tidemark::server
