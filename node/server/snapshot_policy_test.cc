// Tests snapshots that follow the size of the state, and the log that leaves memory between them.
#include <algorithm>
#include <cstdint>
#include <set>
#include <string>
#include <variant>

#include "common/base/concat.h"
#include "gtest/gtest.h"
#include "node/kv/state_machine.h"
#include "node/server/testing/cluster.h"
#include "protocol/requests.h"

namespace tidemark::server {

using protocol::WriteRequest;

namespace {

// A state of 200 kB, in entries of about 1 kB, of which four stay in memory.
class PacedSnapshots : public ::testing::Test {
 protected:
  static constexpr int kKeys = 200;
  static constexpr uint64_t kResident = 4'000;

  static testing::Cluster::Setup Paced() {
    testing::Cluster::Setup setup;
    setup.options.snapshot_log_bytes = kResident;
    setup.options.snapshot_state_percent = 100;
    setup.options.raft.keep_log_bytes = kResident / 4;
    setup.options.raft.max_log_bytes = kResident * 2;
    setup.options.raft.snapshot_chunk_bytes = 10'000;
    return setup;
  }

  // Ends just after a snapshot of all keys, so the next regular one is far away.
  PacedSnapshots() : cluster_(Paced()) {
    Write(kKeys);
    for (const Index before = SnapshotAt("n1"); SnapshotAt("n1") == before;) Write(1);
    cluster_.AdvanceTime(200);
    cluster_.on_send = [this](const PeerMessage& message) {
      if (const auto* install = testing::RaftMessageIn<raft::InstallSnapshot>(message)) {
        sent_.insert(install->chunk.snapshot.last_included.index);
      }
    };
  }

  static std::string Key(int number) { return Concat(number % kKeys); }
  void Write(int count) {
    for (int i = 0; i < count; ++i) {
      const std::string value = Concat("\"", std::string(1'000, 'v'), written_, "\"");
      cluster_.Write("n1", Key(written_++), value);
    }
  }
  void DeleteMost() {
    for (int i = 0; i < kKeys * 9 / 10; ++i) {
      cluster_.Ask("n1", WriteRequest{protocol::Delete{Key(i)}, {}});
    }
  }
  const raft::Log& LogAt(const char* node) const { return cluster_.node(node).raft().log(); }
  Index SnapshotAt(const char* node) const { return cluster_.node(node).raft().snapshot_index(); }
  bool CatchesUp(const char* node) {
    return cluster_.AdvanceUntil([&] {
      return cluster_.node(node).machine().Hash() == cluster_.node("n1").machine().Hash();
    });
  }
  // n3 misses so much that it needs a snapshot.
  void LeaveBehind() {
    cluster_.Kill("n3");
    cluster_.AdvanceTime(3'000);
    Write(60);
  }

  testing::Cluster cluster_;
  int written_ = 0;
  std::set<Index> sent_;
};

TEST_F(PacedSnapshots, IntervalGrowsWithTheStateSize) {
  std::set<Index> taken;
  uint64_t max_in_memory = 0;
  for (int i = 0; i < 3 * kKeys; ++i) {
    Write(1);
    taken.insert(SnapshotAt("n1"));
    max_in_memory = std::max({max_in_memory, LogAt("n1").bytes(), LogAt("n2").bytes()});
  }
  EXPECT_EQ(taken.size(), 4u);
  EXPECT_LT(max_in_memory, 2 * kResident);
}

TEST_F(PacedSnapshots, LeaveTheLogOnDisk) {
  Write(50);
  ASSERT_GT(LogAt("n2").base().index, SnapshotAt("n2").Plus(40));
  const RecoveredState recovered = cluster_.disk("n2").Recover();
  EXPECT_LE(recovered.log_base.index, SnapshotAt("n2"));
  EXPECT_EQ(recovered.log_base.index.Plus(recovered.log.size()), LogAt("n2").last_index());
}

TEST_F(PacedSnapshots, AreNotSentAfterAShortAbsence) {
  cluster_.Kill("n3");
  cluster_.AdvanceTime(3'000);
  Write(10);
  cluster_.Restart("n3");
  EXPECT_TRUE(CatchesUp("n3"));
  EXPECT_TRUE(sent_.empty());
}

TEST_F(PacedSnapshots, AreTakenForAPeerOnlyWhenItIsBack) {
  const Index regular = SnapshotAt("n1");
  LeaveBehind();
  cluster_.AdvanceTime(3'000);
  EXPECT_EQ(SnapshotAt("n1"), regular);
  EXPECT_LT(LogAt("n1").bytes(), 2 * kResident);
  cluster_.Restart("n3");
  EXPECT_TRUE(CatchesUp("n3"));
  EXPECT_GT(SnapshotAt("n1"), regular);
  EXPECT_EQ(sent_, std::set{SnapshotAt("n1")});
}

// n3 hears and answers heartbeats, but the last chunk is not answered for 20 s, as when it loads a
// large state.
TEST_F(PacedSnapshots, AreContinuedByTheLogHoweverLongThePeerLoads) {
  LeaveBehind();
  cluster_.should_drop = [](const PeerMessage& message) {
    const auto* install = testing::RaftMessageIn<raft::InstallSnapshot>(message);
    return install != nullptr && install->chunk.end_offset() == install->chunk.snapshot.file_bytes;
  };
  cluster_.Restart("n3");
  for (int second = 0; second < 20; ++second) {
    cluster_.AdvanceTime(1'000);
    Write(3);
  }
  cluster_.should_drop = nullptr;
  EXPECT_TRUE(CatchesUp("n3"));
  EXPECT_EQ(sent_.size(), 1u);
}

TEST_F(PacedSnapshots, AreContinuedByTheLogFromTheirBeginning) {
  LeaveBehind();
  cluster_.should_drop = [](const PeerMessage& message) {
    return testing::RaftMessageIn<raft::InstallSnapshot>(message) != nullptr;
  };
  cluster_.Restart("n3");
  ASSERT_TRUE(cluster_.AdvanceUntil([&] { return SnapshotAt("n1") >= LogAt("n1").base().index; }));
  Write(30);
  cluster_.should_drop = nullptr;
  EXPECT_TRUE(CatchesUp("n3"));
  EXPECT_EQ(sent_.size(), 1u);
}

TEST_F(PacedSnapshots, AreNotFinishedIfTheLogHasGoneOnWithoutThePeer) {
  LeaveBehind();
  cluster_.Restart("n3");
  ASSERT_TRUE(cluster_.AdvanceUntil([&] { return !sent_.empty(); }));
  cluster_.Kill("n3");
  cluster_.AdvanceTime(30'000);
  Write(30);
  cluster_.AdvanceTime(200);
  sent_.clear();
  cluster_.Restart("n3");
  EXPECT_TRUE(CatchesUp("n3"));
  EXPECT_EQ(sent_, std::set{SnapshotAt("n1")});
}

TEST_F(PacedSnapshots, ReplaceTheWholeLogAfterMassDeletions) {
  DeleteMost();
  cluster_.AdvanceTime(6'000);
  for (const char* node : {"n1", "n2", "n3"}) {
    EXPECT_EQ(SnapshotAt(node), LogAt(node).last_index()) << node;
    EXPECT_EQ(LogAt(node).bytes(), 0u) << node;
    EXPECT_TRUE(cluster_.disk(node).Recover().log.empty()) << node;
  }
}

TEST_F(PacedSnapshots, AreNotTakenOfAQuietStateThatHasNotShrunk) {
  const Index regular = SnapshotAt("n1");
  Write(50);
  cluster_.AdvanceTime(60'000);
  EXPECT_EQ(SnapshotAt("n1"), regular);
}

TEST_F(PacedSnapshots, ComeEarlyWhenRoomIsScarce) {
  const Index regular = SnapshotAt("n2");
  Write(50);
  cluster_.DeliverTogether("n2", {FreeSpaceReport{.bytes = 1'000'000, .is_low_on_space = true}});
  cluster_.AdvanceTime(200);
  EXPECT_GT(SnapshotAt("n2"), regular);
}

TEST_F(PacedSnapshots, ComeEarlyWhenTheDiskWasFull) {
  const Index regular = SnapshotAt("n2");
  Write(50);
  cluster_.DeliverTogether("n2", {FreeSpaceReport{0, 0, /*is_full=*/true}});
  cluster_.AdvanceTime(200);
  EXPECT_GT(SnapshotAt("n2"), regular);
}

// The copies count towards the next snapshot, so transcripts depend on them.
TEST(AppendsToALongList, CopyItEachTimeOnlyInServe) {
  const auto copies = [](Mode mode) {
    testing::Cluster cluster({.node_ids = {"n1"}, .options = {.mode = mode}});
    const protocol::Txn append{{{protocol::TxnOp::Kind::kAppend, "1", std::string(1'100, '1')}}};
    std::string copied;
    for (int i = 0; i < 8; ++i) {
      cluster.Ask("n1", WriteRequest{append});
      copied += cluster.node("n1").machine().extra_work() > 0 ? 'c' : '-';
    }
    return copied;
  };
  EXPECT_EQ(copies(Mode::kStdio), "-cc-c--c");
  EXPECT_EQ(copies(Mode::kServe), "-ccccccc");
}

TEST(AppendsToALongList, CopyItAsAtTheLeaderAfterASnapshotWasInstalled) {
  testing::Cluster cluster({.options = {.raft = {.keep_log_bytes = 1'000, .max_log_bytes = 1'000},
                                        .snapshot_log_bytes = 100'000}});
  cluster.Write("n1", "x", "0");
  cluster.Partition({{"n1", "n2"}, {"n3"}});
  for (const char* key : {"a", "b", "c"}) cluster.Write("n1", key, std::string(40'000, '1'));
  cluster.AdvanceTime(1'000);
  ASSERT_GT(cluster.node("n1").raft().log().base().index,
            cluster.node("n3").raft().log().last_index());
  cluster.Heal();
  cluster.AdvanceTime(1'000);
  const protocol::Txn append{{{protocol::TxnOp::Kind::kAppend, "1", std::string(1'100, '1')}}};
  for (int i = 0; i < 8; ++i) {
    cluster.Ask("n3", WriteRequest{append});
    EXPECT_EQ(cluster.node("n3").machine().extra_work(), cluster.node("n1").machine().extra_work());
  }
}

TEST(EntriesForAnAbsentPeer, AreBoundedIfTheDiskHasThemToo) {
  testing::Cluster cluster({.node_ids = {"n1"}});
  cluster.Write("n1", "x", std::string(1'000, '1'));
  const auto kept_mib = [&n1 = cluster.node("n1")](bool log_on_disk) {
    // The percentage stands in for a large state.
    const Options options{.raft = {.log_on_disk = log_on_disk},
                          .snapshot_state_percent = 100'000'000};
    return SnapshotPolicy()
               .ComputeRetention(NodeView(&options, &n1.raft(), &n1.machine()))
               .absent_peer_bytes >>
           20;
  };
  EXPECT_EQ(kept_mib(/*log_on_disk=*/true), 32u);
  EXPECT_GT(kept_mib(/*log_on_disk=*/false), 32u);
}

}  // namespace
}  // namespace tidemark::server
