// Tests snapshots: they are taken while the node works, are sent to nodes that are far behind, and
// must have the same effect as the log.
#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "common/base/concat.h"
#include "gtest/gtest.h"
#include "node/kv/state_machine.h"
#include "node/server/io.h"
#include "node/server/node_view.h"
#include "node/server/options.h"
#include "node/server/ports.h"
#include "node/server/snapshot_taker.h"
#include "node/server/testing/cluster.h"
#include "node/server/testing/sessions.h"
#include "protocol/requests.h"

namespace tidemark::server {

using protocol::Reason;
using protocol::Reply;
using protocol::RywReadRequest;
using protocol::StatusOk;
using protocol::StatusRequest;
using protocol::WriteRequest;

namespace {

using testing::AsError;
using testing::Cluster;
using testing::CommitIndexOf;
using testing::FateIn;
using testing::FateRequestFor;
using testing::Get;
using testing::Put;
using testing::PutWithId;
using testing::RywGet;
using testing::ServedByFollowerIn;
using testing::ValueOf;

// With these limits, a few dozen writes cause a snapshot, after which the log is truncated.
Cluster::Setup Small() {
  Cluster::Setup setup;
  setup.options.snapshot_log_bytes = 2'000;
  setup.options.raft.keep_log_bytes = 500;
  setup.options.raft.max_log_bytes = 1'000;
  setup.options.raft.snapshot_chunk_bytes = 300;
  return setup;
}

class Snapshots : public ::testing::Test {
 protected:
  Snapshots() : cluster_(Small()) {
    cluster_.Write("n1", "x", "0");
    cluster_.AdvanceTime(200);
  }

  // Sends `count` writes to n1, each for another key. The other nodes may not have them yet.
  void Write(int count, size_t value_bytes = 0) {
    const std::string zeros(value_bytes, '0');
    for (int i = 0; i < count; ++i) {
      cluster_.Write("n1", Concat("\"k", i % 40, "\""), Concat("1", zeros, ++written_));
    }
  }
  void Fill(int count = 100) {
    Write(count);
    cluster_.AdvanceTime(200);
  }
  Index FirstOf(const char* node) const { return cluster_.node(node).raft().log().first_index(); }
  void ExpectEqualStates() {
    for (const char* node : {"n2", "n3"}) {
      EXPECT_EQ(cluster_.node(node).applied_index(), cluster_.node("n1").applied_index()) << node;
      EXPECT_EQ(cluster_.node(node).machine().Hash(), cluster_.node("n1").machine().Hash()) << node;
    }
  }

  Cluster cluster_;
  int written_ = 0;
};

TEST_F(Snapshots, CompactTheLogOnEveryNode) {
  Fill();
  for (const char* node : {"n1", "n2", "n3"}) {
    ASSERT_TRUE(cluster_.disk(node).snapshot()) << node;
    EXPECT_GT(FirstOf(node), Index(20)) << node;
    const Index last = cluster_.disk(node).snapshot()->last_included.index;
    EXPECT_LE(FirstOf(node), last.Next()) << node;
    EXPECT_EQ(std::get<StatusOk>(cluster_.Ask(node, StatusRequest{})).snapshot_index, last) << node;
  }
  ExpectEqualStates();
}

TEST_F(Snapshots, RestoreTheStateAtRestart) {
  Fill();
  const uint64_t state = cluster_.node("n2").machine().Hash();
  for (const char* node : {"n1", "n2", "n3"}) cluster_.Kill(node);
  for (const char* node : {"n1", "n2", "n3"}) cluster_.Restart(node);
  for (const char* node : {"n1", "n2", "n3"}) {
    EXPECT_EQ(cluster_.node(node).applied_index(),
              cluster_.disk(node).snapshot()->last_included.index);
  }
  EXPECT_EQ(ValueOf(cluster_.Read("n2", "x")), "0");
  cluster_.AdvanceTime(200);
  ExpectEqualStates();
  EXPECT_NE(cluster_.node("n2").machine().Hash(), 0u);
  // A leader's no-op changes the history, so only the keys can be compared with the earlier state.
  EXPECT_NE(cluster_.node("n2").machine().Hash(), state);
  EXPECT_EQ(ValueOf(cluster_.RywRead("n3", "\"k7\"", 0)), ValueOf(cluster_.Read("n1", "\"k7\"")));
}

// The hash of n3's earlier state must not be used for the new one.
TEST_F(Snapshots, InstallDiscardsEarlierStateHashes) {
  cluster_.should_drop = [](const PeerMessage& message) {
    return std::holds_alternative<StateHash>(message.body);
  };
  cluster_.Partition({{"n1", "n2"}, {"n3"}});
  const Index before = cluster_.node("n3").applied_index();
  Fill();
  cluster_.Heal();
  ASSERT_TRUE(cluster_.AdvanceUntil(
      [&] { return cluster_.node("n3").applied_index() == cluster_.node("n1").applied_index(); }));
  ASSERT_GT(FirstOf("n3"), before);
  int64_t output = 0;
  cluster_.on_send = [&](const PeerMessage& message) {
    const auto* reported = std::get_if<StateHash>(&message.body);
    output += reported != nullptr && message.header.from.id == "n3" && reported->index == before;
  };
  const raft::Raft& raft = cluster_.node(cluster_.leader()).raft();
  const raft::Header header{raft.self(), cluster_.node("n3").raft().self(), raft.cluster()};
  cluster_.Deliver("n3", {header, StateHash{before, 0xbad}});
  EXPECT_EQ(output, 0);
}

TEST_F(Snapshots, CatchUpALaggingFollower) {
  cluster_.Kill("n3");
  Fill();
  ASSERT_GT(FirstOf("n1"), Index(20));
  cluster_.Restart("n3");
  ASSERT_LT(cluster_.node("n3").applied_index(), FirstOf("n1"));
  EXPECT_TRUE(cluster_.AdvanceUntil(
      [&] { return cluster_.node("n3").applied_index() == cluster_.node("n1").applied_index(); }));
  ExpectEqualStates();
  // From then on it gets entries again.
  Fill(3);
  ExpectEqualStates();
}

// A cluster with the default flags, 12 MB of state and 1.8 MB of writes a second, in which one peer
// is a second away; all sizes are divided by a thousand. Sending a snapshot takes so long that
// several newer ones are taken meanwhile, and twice as many entries are written as the log may
// usually have.
class SnapshotsForOneFarAway : public ::testing::Test {
 protected:
  static Cluster::Setup Thousandth() {
    Cluster::Setup setup;
    setup.options.snapshot_log_bytes = 16 << 10;
    raft::Options& raft = setup.options.raft;
    raft.keep_log_bytes = 4 << 10;
    raft.max_log_bytes = 32 << 10;
    raft.snapshot_chunk_bytes = 256;
    raft.max_bytes_per_message = 300;  // two entries
    return setup;
  }
  SnapshotsForOneFarAway() : cluster_(Thousandth()) {
    for (int i = 0; i < 160; ++i) Write();
    cluster_.Kill("n3");
    for (int i = 0; i < 640; ++i) Write();
    cluster_.Restart("n3");
    for (const char* near : {"n1", "n2"}) cluster_.SlowDownLink(near, "n3", Duration::Millis(999));
  }

  // Writes a value of 76 bytes to one of 160 keys.
  void Write() {
    const std::string key = Concat("\"k", written_++ % 160, "\"");
    cluster_.Send(
        "n1", WriteRequest{
                  protocol::Write{key, Concat(1'000'000 + written_) + std::string(69, '0')}, {}});
    cluster_.AdvanceTime(2);
  }
  uint64_t Lacking() const {
    return cluster_.node("n1").applied_index().value() -
           cluster_.node("n3").applied_index().value();
  }
  // Writes some 100 bytes every 55 ms.
  void Run(int seconds) {
    for (int i = 0; i < seconds * 18; ++i) {
      Write();
      cluster_.AdvanceTime(53);
    }
  }

  Cluster cluster_;
  uint64_t written_ = 0;
};

TEST_F(SnapshotsForOneFarAway, ArriveThoughNewerOnesAreTaken) {
  ASSERT_EQ(cluster_.leader(), "n1");
  ASSERT_GT(Lacking(), 500u);
  Run(100);
  EXPECT_LE(Lacking(), 3u * 18u);
  const raft::Log& log = cluster_.node("n1").raft().log();
  EXPECT_LT(log.bytes(), 40u << 10) << "nothing is kept for it any more";
}

// Its disk hangs in the middle of a snapshot.
TEST_F(SnapshotsForOneFarAway, StalledReceiverDoesNotBlockCompaction) {
  Run(6);
  cluster_.HangDisk("n3");
  Run(60);
  EXPECT_LT(cluster_.node("n1").raft().log().bytes(), 60u << 10);
  cluster_.ResumeDisk("n3");
  Run(100);
  EXPECT_LE(Lacking(), 3u * 18u);
}

TEST_F(Snapshots, CatchUpAWipedNode) {
  Fill();
  cluster_.Restart("n3", /*wipe=*/true);
  cluster_.AdvanceTime(300);
  ExpectEqualStates();
  EXPECT_TRUE(cluster_.node("n3").raft().is_unlisted());
}

// A read waits at a follower for an entry that the snapshot contains. No entry follows that could
// wake it.
TEST_F(Snapshots, InstallWakesWaitingReads) {
  cluster_.Kill("n3");
  cluster_.Write("n1", "x", "7");
  Fill();
  const Index held = cluster_.disk("n1").snapshot()->last_included.index;
  cluster_.Restart("n3");
  const int64_t read =
      cluster_.Send("n3", RywReadRequest{"x", held, true, Duration::Millis(5'000)});
  ASSERT_TRUE(cluster_.AdvanceUntil([&] { return cluster_.node("n3").applied_index() >= held; }));
  ASSERT_EQ(cluster_.node("n3").applied_index(), held);
  ASSERT_NE(cluster_.FindReplyBody(read), nullptr);
  EXPECT_EQ(ValueOf(*cluster_.FindReplyBody(read)), "7");
  EXPECT_NE(ServedByFollowerIn(*cluster_.FindReplyBody(read)), nullptr) << "it was there in time";
}

TEST_F(Snapshots, IncludeTheOutcomesOfClientWrites) {
  const testing::RegisteredClient client = testing::RegisterClientAt(&cluster_, "n1");
  const uint64_t index = CommitIndexOf(cluster_.Ask("n1", PutWithId("1", client.Id(1, 1))));
  cluster_.Ask("n1", Put("2"));
  cluster_.Kill("n3");
  Fill();
  for (const char* node : {"n1", "n2"}) cluster_.Kill(node);
  for (const char* node : {"n1", "n2", "n3"}) cluster_.Restart(node);
  EXPECT_EQ(CommitIndexOf(cluster_.Ask("n3", PutWithId("1", client.Id(1, 1)))), index);
  EXPECT_EQ(ValueOf(cluster_.Ask("n2", Get())), "2") << "the second copy was not executed";
  EXPECT_EQ(FateIn(cluster_.Ask("n3", FateRequestFor(client.Name(1)))).kind,
            protocol::WriteFate::Kind::kCommitted);
  EXPECT_EQ(FateIn(cluster_.Ask("n3", FateRequestFor(client.Name(2)))).kind,
            protocol::WriteFate::Kind::kCancelled);
}

TEST_F(Snapshots, HoldTheHistoryThatSessionsAreJudgedBy) {
  const Reply early = cluster_.AskInSession("n1", Put("1"));
  protocol::Session forged = *early.session;
  forged.stamp ^= 1;
  cluster_.Kill("n3");
  Fill();
  for (const char* node : {"n1", "n2"}) cluster_.Kill(node);
  for (const char* node : {"n1", "n2", "n3"}) cluster_.Restart(node);
  cluster_.Write("n1", "y", "1");
  cluster_.AdvanceTime(500);
  for (const char* node : {"n1", "n2", "n3"}) {
    EXPECT_EQ(ValueOf(cluster_.AskInSession(node, RywGet(), early.session).body), "1") << node;
    EXPECT_EQ(AsError(cluster_.AskInSession(node, RywGet(), forged).body).reason,
              Reason::kTokenLostHistory)
        << node;
  }
}

// Writes between two slices must not be in the snapshot.
TEST_F(Snapshots, ArePointInTime) {
  cluster_.disk("n2").delays_slice_acks = true;
  Write(100, /*value_bytes=*/10'000);
  ASSERT_TRUE(cluster_.disk("n2").snapshot());
  cluster_.Restart("n2");
  cluster_.AdvanceTime(1'000);
  ExpectEqualStates();
}

TEST_F(Snapshots, CatchUpSurvivesALeaderCrash) {
  cluster_.Kill("n3");
  Fill(200);
  cluster_.Restart("n3");
  // The leader fails after it has sent some chunks.
  cluster_.AdvanceTime(4);
  const std::string leader = cluster_.leader();
  cluster_.Kill(leader);
  EXPECT_TRUE(cluster_.AdvanceUntil(
      [&] { return cluster_.node("n3").applied_index() >= Index(written_); }));
  cluster_.Restart(leader);
  cluster_.AdvanceTime(2'000);
  ExpectEqualStates();
}

// The disk reports that it had no room for a snapshot which was given up meanwhile. That says
// nothing about the next one.
TEST(SnapshotTakerTest, IgnoresRepliesAboutAnAbandonedSnapshot) {
  Cluster::Setup alone;
  alone.node_ids = {"n1"};
  Cluster cluster(alone);
  cluster.Write("n1", "x", "1");
  Options options;
  options.snapshot_log_bytes = 1;
  kv::StateMachine state;
  NodeView node(&options, &cluster.node("n1").raft(), &state);
  node.set_applied_index(cluster.node("n1").applied_index());
  Output out;
  EventPort events(&out);
  SnapshotTaker taker(&node, &events);
  const auto take = [&] {
    taker.OnEntryApplied(1);
    taker.MaybeBeginSnapshot(&state, /*backup_index=*/Index());
    std::optional<SnapshotSlice> slice = taker.NextSlice(&state);
    EXPECT_TRUE(slice && slice->is_last);
    return slice ? slice->snapshot : raft::Snapshot();
  };
  take();
  taker.AbandonSnapshot(&state);
  EXPECT_TRUE(taker.NextSlice(&state)->is_abandoned);
  const raft::Snapshot next = take();
  EXPECT_FALSE(taker.OnSnapshotWritten(std::nullopt));
  EXPECT_TRUE(out.events.empty());
  EXPECT_TRUE(taker.OnSnapshotWritten(next));
}

}  // namespace
}  // namespace tidemark::server
