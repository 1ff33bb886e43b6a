// Tests that identity, log and snapshot must belong to the same cluster, or to ones that it has
// replaced.
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "common/base/random.h"
#include "gtest/gtest.h"
#include "node/raft/types.h"
#include "node/storage/force_new_cluster.h"
#include "node/storage/node_storage.h"
#include "node/storage/testing/storage_testing.h"
#include "node/storage/wal/identity.h"

namespace tidemark::storage {
namespace {

// The cluster of the snapshots that TakeSnapshot creates.
constexpr uint32_t kOurs = 0xc1;

server::Record BootstrapOf(uint32_t cluster) {
  raft::ConfigurationEntry body{
      {ClusterId(cluster), {Member{"n1", Incarnation(11)}}}, raft::TermStamp(kStamp), {}};
  return std::make_shared<raft::Entry>(raft::Entry{{Term(1), Index(1)}, std::move(body)});
}

class Clusters : public testing::Test {
 protected:
  void Open(SimulatedNode* node) {
    storage_ = {};
    absl::StatusOr<NodeStorage> opened = node->Open();
    ASSERT_TRUE(opened.ok()) << opened.status();
    storage_ = *std::move(opened);
  }
  void Store(const std::vector<server::Record>& records) {
    storage_.log->Append(records);
    ASSERT_EQ(storage_.log->Sync(), absl::OkStatus());
    while (*storage_.log->PreallocateStep()) continue;
  }
  // Creates a node of `cluster` with four entries.
  void Found(SimulatedNode* node, uint32_t cluster) {
    Open(node);
    Store({BootstrapOf(cluster), EntryRecord(2, 1), EntryRecord(3, 1), EntryRecord(4, 1)});
    storage_ = {};
  }
  void Snapshot(SimulatedNode* node) {
    Open(node);
    ASSERT_EQ(TakeSnapshot(storage_.snapshots.get(), {Term(1), Index(3)}), absl::OkStatus());
    storage_ = {};
  }
  void Force(SimulatedNode* node) {
    ASSERT_NO_FATAL_FAILURE(Open(node));
    ASSERT_EQ(ForceNewCluster("n1", ClusterId(kOurs), &random_, &storage_), absl::OkStatus());
    forced_ = LatestCluster();
    while (*storage_.log->PreallocateStep()) continue;
    storage_ = {};
  }
  ClusterId LatestCluster() const {
    return ConfigurationIn(*storage_.recovered.log.back())->configuration.cluster;
  }
  static ClusterId IdentityOf(SimulatedNode* node) {
    return (*ReadIdentity(&node->files, "data/n1"))->cluster;
  }
  static void Copy(const std::string& name, const SimulatedNode& from, SimulatedNode* to) {
    const std::string path = SimulatedNode::PathOf(name);
    to->files.SetContents(path, from.files.ReadContents(path));
  }
  static void ExpectRefused(SimulatedNode* node, const std::string& why) {
    const absl::Status refused = node->Open().status();
    EXPECT_TRUE(absl::IsDataLoss(refused)) << refused;
    EXPECT_NE(std::string(refused.message()).find(why), std::string::npos) << refused;
  }

  static constexpr char kSnapshot[] = "snapshot-0000000000000003-0000000000000001";

  Random random_{1};
  NodeStorage storage_;
  SimulatedNode node_;
  SimulatedNode other_;
  ClusterId forced_;
};

TEST_F(Clusters, AreNamedInTheIdentityOnceTheirFirstEntryIsOnDisk) {
  Open(&node_);
  EXPECT_EQ(IdentityOf(&node_), ClusterId());
  Store({BootstrapOf(kOurs)});
  EXPECT_EQ(IdentityOf(&node_), ClusterId(kOurs));
  Open(&node_);
}

TEST_F(Clusters, AreNeverNamedBeforeThat) {
  Open(&node_);
  node_.files.StartTrace();
  Store({BootstrapOf(kOurs)});
  storage_ = {};
  size_t named = 0;
  node_.files.EnumerateCrashes(&random_, [&](size_t, SimulatedFileSystem* after) {
    SimulatedNode crashed;
    crashed.files = *after;
    named += IdentityOf(&crashed) == ClusterId(kOurs);
    const absl::Status opened = crashed.Open().status();
    ASSERT_TRUE(opened.ok()) << opened;
  });
  EXPECT_GT(named, 0u);
}

TEST_F(Clusters, ThatAFullDiskLeavesUnnamedStillGetTheSparesRoom) {
  Open(&node_);
  while (*storage_.log->PreallocateStep()) continue;
  const uint64_t free_space = storage_.log->free_space();
  // After a restart, the spare has its disk space but must be filled again.
  Open(&node_);
  node_.files.set_capacity_bytes(node_.files.used_bytes());
  Store({BootstrapOf(kOurs), EntryRecord(2, 1, std::string(8'000, '7'))});
  EXPECT_EQ(storage_.log->free_space(), free_space);
  EXPECT_EQ(IdentityOf(&node_), ClusterId());
  node_.files.set_capacity_bytes(uint64_t{1} << 30);
  ASSERT_TRUE(storage_.log->PreallocateStep().ok());
  EXPECT_EQ(IdentityOf(&node_), ClusterId(kOurs));
}

TEST_F(Clusters, OfASnapshotThatComesFromElsewhereAreRefused) {
  Found(&node_, 0xc2);
  Found(&other_, kOurs);
  Snapshot(&other_);
  Copy(kSnapshot, other_, &node_);
  ExpectRefused(&node_,
                "belongs to cluster 000000c2 at entry 3, and the snapshot up to there to "
                "cluster 000000c1");
}

TEST_F(Clusters, OfAnIdentityThatComesFromElsewhereAreRefused) {
  Found(&node_, kOurs);
  Found(&other_, 0xc2);
  Copy("identity", other_, &node_);
  ExpectRefused(&node_,
                "data/n1/identity is damaged at byte 0: it is of cluster 000000c2, and the "
                "log beside it of cluster 000000c1");
}

TEST_F(Clusters, AreNotNamedBesideALogThatHasLostItsEntries) {
  Found(&node_, kOurs);
  Open(&other_);
  storage_ = {};
  Copy("identity", node_, &other_);
  ExpectRefused(&other_, "its entries are lost");
}

// When the first entry has been removed, the segments' headers still name the cluster.
TEST_F(Clusters, AreKnownWhenTheFirstEntryIsDropped) {
  Found(&node_, kOurs);
  Snapshot(&node_);
  Open(&node_);
  for (uint64_t index = 5; node_.Segments().size() < 3; ++index) {
    Store({EntryRecord(index, 1, std::string(900, '7'))});
  }
  ASSERT_EQ(storage_.log->DropBelow(Index(3)), absl::OkStatus());
  Open(&node_);
  storage_ = {};
  Found(&other_, 0xc2);
  Copy("identity", other_, &node_);
  ExpectRefused(&node_, "it is of cluster 000000c2");
}

TEST_F(Clusters, ThatAreForcedNameTheirPredecessor) {
  Found(&node_, kOurs);
  const SimulatedFileSystem before = node_.files;
  Snapshot(&node_);
  ASSERT_NO_FATAL_FAILURE(Force(&node_));
  EXPECT_EQ(IdentityOf(&node_), forced_);
  Open(&node_);
  storage_ = {};
  // The snapshot is from before the new cluster was forced. So may be the identity, if a crash came
  // before it was rewritten.
  other_.files = before;
  Copy("identity", other_, &node_);
  ASSERT_NO_FATAL_FAILURE(Open(&node_));
  while (*storage_.log->PreallocateStep()) continue;
  EXPECT_EQ(IdentityOf(&node_), forced_);
}

TEST_F(Clusters, ThatAreForcedAreNotNamedBeforeTheirEntryIsOnDisk) {
  Found(&node_, kOurs);
  Open(&node_);
  node_.files.StartTrace();
  ASSERT_EQ(ForceNewCluster("n1", ClusterId(kOurs), &random_, &storage_), absl::OkStatus());
  while (*storage_.log->PreallocateStep()) continue;
  storage_ = {};
  node_.files.EnumerateCrashes(&random_, [&](size_t, SimulatedFileSystem* after) {
    SimulatedNode crashed;
    crashed.files = *after;
    const absl::Status opened = crashed.Open().status();
    ASSERT_TRUE(opened.ok()) << opened;
  });
}

// Only a snapshot from before the forced entry may belong to the predecessor.
TEST_F(Clusters, ThatWereReplacedAreRefusedBehindTheEntryThatReplacedThem) {
  Found(&other_, kOurs);
  Force(&other_);
  Open(&other_);
  Store({EntryRecord(6, 2)});
  ASSERT_EQ(TakeSnapshot(storage_.snapshots.get(), {Term(2), Index(6)}), absl::OkStatus());
  storage_ = {};
  ExpectRefused(&other_, "the snapshot up to there to cluster 000000c1");
}

TEST_F(Clusters, ThatAreForcedStandBehindWhatTheyReplace) {
  Found(&node_, kOurs);
  Open(&node_);
  raft::ConfigurationEntry body{{ClusterId(0xc3), {Member{"n1", Incarnation(11)}}},
                                raft::TermStamp(kStamp),
                                raft::PredecessorCluster{ClusterId(0xc2), {Term(1), Index(4)}}};
  Store({std::make_shared<raft::Entry>(raft::Entry{{Term(2), Index(5)}, std::move(body)})});
  storage_ = {};
  ExpectRefused(&node_, "takes the place of cluster 000000c2");
}

TEST_F(Clusters, OfALevelThatThisProgramDoesNotKnowAreLeftAlone) {
  Open(&node_);
  const auto bootstrap = std::get<raft::EntryRef>(BootstrapOf(kOurs));
  raft::ConfigurationEntry body = *ConfigurationIn(*bootstrap);
  body.configuration.level = raft::kNewestLevel.Next();
  Store({std::make_shared<raft::Entry>(raft::Entry{{Term(1), Index(1)}, std::move(body)})});
  storage_ = {};
  const absl::Status refused = node_.Open().status();
  EXPECT_TRUE(absl::IsFailedPrecondition(refused)) << refused;
  EXPECT_NE(refused.message().find("cannot be used: its cluster has reached level " +
                                   std::to_string(raft::kNewestLevel.Next().value())),
            std::string::npos)
      << refused;
}

}  // namespace
}  // namespace tidemark::storage
