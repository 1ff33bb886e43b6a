// Tests how a leader uses the log on its disk for peers that are behind, and how long it grows.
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
namespace {

testing::Cluster::Setup WithLogOnDisk(uint64_t resident_bytes) {
  testing::Cluster::Setup setup;
  setup.options.snapshot_log_bytes = resident_bytes;
  setup.options.snapshot_state_percent = 100;
  setup.options.raft.keep_log_bytes = resident_bytes / 4;
  setup.options.raft.max_log_bytes = resident_bytes * 2;
  setup.options.raft.snapshot_chunk_bytes = 10'000;
  setup.options.raft.log_on_disk = true;
  return setup;
}

// The state has 200 kB. Its snapshot is followed by 60 entries of 1 kB, which n3 has missed. Four
// of them are in memory.
class CatchUpFromDisk : public ::testing::Test {
 protected:
  CatchUpFromDisk() {
    Write(200);
    WriteUntilSnapshot();
    regular_ = Leader().snapshot_index();
    cluster_.AdvanceTime(200);
    cluster_.on_send = [this](const PeerMessage& message) {
      if (const auto* install = testing::RaftMessageIn<raft::InstallSnapshot>(message)) {
        sent_.insert(install->chunk.snapshot.last_included.index);
      }
    };
    cluster_.on_output = [this](const Output& out) {
      reads_ += out.log_reads.size();
      for (const Event& event : out.events) {
        if (std::holds_alternative<OwnLogUnreadable>(event)) ++errors_;
      }
    };
    cluster_.Kill("n3");
    cluster_.AdvanceTime(3'000);
    Write(60);
  }

  const raft::Raft& Leader() const { return cluster_.node(cluster_.leader()).raft(); }
  void Write(int count) {
    for (int i = 0; i < count; ++i, ++written_) {
      cluster_.Write("n1", Concat(written_ % 200),
                     Concat("\"", std::string(1'000, 'v'), written_, "\""));
    }
  }
  void WriteUntilSnapshot() {
    for (const Index old = Leader().snapshot_index(); Leader().snapshot_index() == old;) Write(1);
  }
  bool CatchesUp() {
    return cluster_.AdvanceUntil([&] {
      return cluster_.node("n3").machine().Hash() == cluster_.node("n1").machine().Hash();
    });
  }
  // n3 begins to get the snapshot, and the leader takes the next one meanwhile.
  void SnapshotDuringTransfer() {
    cluster_.should_drop = [](const PeerMessage& message) {
      const auto* install = testing::RaftMessageIn<raft::InstallSnapshot>(message);
      return install != nullptr && install->chunk.offset > 50'000;
    };
    cluster_.Restart("n3", /*wipe=*/true);
    ASSERT_TRUE(cluster_.AdvanceUntil([&] { return !sent_.empty(); }));
    WriteUntilSnapshot();
    Write(30);
    cluster_.should_drop = nullptr;
  }

  testing::Cluster cluster_{WithLogOnDisk(4'000)};
  int written_ = 0;
  Index regular_;
  std::set<Index> sent_;
  size_t reads_ = 0;
  int errors_ = 0;
};

TEST_F(CatchUpFromDisk, SendsOnlyEntriesToAPeerThatHasReachedTheSnapshot) {
  cluster_.Restart("n3");
  EXPECT_TRUE(CatchesUp());
  EXPECT_TRUE(sent_.empty());
  EXPECT_EQ(Leader().snapshot_index(), regular_);
}

TEST_F(CatchUpFromDisk, SendsTheExistingSnapshotToAnEmptyPeer) {
  cluster_.Restart("n3", /*wipe=*/true);
  EXPECT_TRUE(CatchesUp());
  EXPECT_EQ(sent_, std::set{regular_});
  EXPECT_EQ(Leader().snapshot_index(), regular_);
}

TEST_F(CatchUpFromDisk, SendsEntriesOfEarlierTerms) {
  cluster_.Kill("n1");
  cluster_.Restart("n1");
  Write(30);
  cluster_.Restart("n3");
  EXPECT_TRUE(CatchesUp());
  EXPECT_TRUE(sent_.empty());
}

TEST_F(CatchUpFromDisk, ReadsNothingWhileThePeerIsDown) {
  cluster_.AdvanceTime(10'000);
  EXPECT_EQ(reads_, 0u);
  cluster_.Restart("n3");
  EXPECT_TRUE(CatchesUp());
  EXPECT_GT(reads_, 0u);
}

TEST_F(CatchUpFromDisk, KeepsTheLogOnDiskAndNotInMemoryDuringATransfer) {
  SnapshotDuringTransfer();
  EXPECT_LT(Leader().log().bytes(), 20'000u);
  EXPECT_TRUE(CatchesUp());
  EXPECT_EQ(sent_, std::set{regular_});
  cluster_.AdvanceTime(200);
  EXPECT_EQ(Leader().disk_log_base(), Leader().snapshot_index());
}

TEST_F(CatchUpFromDisk, DropsTheLogThatWasKeptForAPeerThatHangs) {
  SnapshotDuringTransfer();
  cluster_.Partition({{"n1", "n2"}, {"n3"}});
  EXPECT_EQ(Leader().disk_log_base(), regular_);
  cluster_.AdvanceTime(30'000);
  EXPECT_EQ(Leader().disk_log_base(), Leader().snapshot_index());
  cluster_.Heal();
  EXPECT_TRUE(CatchesUp());
}

TEST_F(CatchUpFromDisk, SendsANewSnapshotIfTheLogCannotBeRead) {
  cluster_.disk("n1").is_log_readable = false;
  cluster_.Restart("n3");
  EXPECT_TRUE(CatchesUp());
  EXPECT_EQ(errors_, 1);
  EXPECT_GT(Leader().snapshot_index(), regular_);
  EXPECT_EQ(sent_, std::set{Leader().snapshot_index()});
}

// The log stays far below the number of bytes after which a snapshot is due.
class LongReplay : public ::testing::Test {
 protected:
  static testing::Cluster::Setup Alone() {
    testing::Cluster::Setup setup = WithLogOnDisk(uint64_t{1} << 30);
    setup.node_ids = {"n1"};
    return setup;
  }
  void ChangeKeys(int thousands) {
    protocol::Txn txn;
    for (int key = 0; key < 1'000; ++key) {
      txn.ops.push_back({protocol::TxnOp::Kind::kWrite, Concat(key), "1"});
    }
    for (int i = 0; i < thousands; ++i) cluster_.Ask("n1", protocol::WriteRequest{txn, {}});
  }
  bool HasSnapshot() const { return cluster_.node("n1").raft().snapshot().has_value(); }

  testing::Cluster cluster_{Alone()};
};

TEST_F(LongReplay, IsShortenedByASnapshotOnceTheNodeIsIdle) {
  ChangeKeys(100);
  cluster_.AdvanceTime(10'000);
  ChangeKeys(60);
  cluster_.AdvanceTime(1'000);
  EXPECT_FALSE(HasSnapshot());
  cluster_.AdvanceTime(2'000);
  EXPECT_TRUE(HasSnapshot());
}

TEST_F(LongReplay, IsShortenedUnderLoadIfItWouldTakeASecond) {
  ChangeKeys(900);
  cluster_.AdvanceTime(100);
  EXPECT_FALSE(HasSnapshot());
  ChangeKeys(110);
  EXPECT_TRUE(HasSnapshot());
}

TEST_F(LongReplay, IsNotShortenedSoOftenThatSnapshotsSlowABusyNode) {
  cluster_.AdvanceTime(1'000);
  for (int round = 0; round < 2; ++round) {
    const Index last = cluster_.node("n1").raft().snapshot_index();
    ChangeKeys(1'010);
    EXPECT_EQ(cluster_.node("n1").raft().snapshot_index(), last);
    cluster_.AdvanceTime(100);
    EXPECT_GT(cluster_.node("n1").raft().snapshot_index(), last);
  }
}

}  // namespace
}  // namespace tidemark::server
