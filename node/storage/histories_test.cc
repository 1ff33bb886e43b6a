// Tests that the snapshots and the log in a directory must be of one history. Those of another one
// stay there if a copy of a directory is put over an existing one.
#include <cstdint>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "common/base/concat.h"
#include "gtest/gtest.h"
#include "node/raft/types.h"
#include "node/storage/node_storage.h"
#include "node/storage/snapshot/snapshot_names.h"
#include "node/storage/testing/storage_testing.h"
#include "node/storage/wal/segment.h"

namespace tidemark::storage {
namespace {

constexpr uint32_t kOtherStamp = 0xdcba;

class Histories : public testing::Test {
 protected:
  void Open(SimulatedNode* node) {
    storage_ = {};
    absl::StatusOr<NodeStorage> opened = node->Open();
    ASSERT_TRUE(opened.ok()) << opened.status();
    storage_ = *std::move(opened);
  }
  // Creates a log of six entries of term 1, all of which are committed. This node is not the only
  // voter, so the log may end before its snapshot does.
  void MakeLog(bool begins_its_term = true) {
    Open(&node_);
    storage_.log->Append({begins_its_term ? TermStartRecord(1, 1) : EntryRecord(1, 1)});
    for (uint64_t index = 2; index <= 6; ++index) storage_.log->Append({EntryRecord(index, 1)});
    storage_.log->RecordCommitIndex(Index(6));
    ASSERT_EQ(storage_.log->Sync(), absl::OkStatus());
    ASSERT_EQ(storage_.log->WriteCommitHint(), absl::OkStatus());
  }
  // Puts a snapshot there that another directory had.
  void PutSnapshot(uint64_t term, uint64_t index, uint32_t stamp) {
    const raft::LogPosition at{Term(term), Index(index)};
    SimulatedNode other;
    Open(&other);
    ASSERT_EQ(TakeSnapshot(storage_.snapshots.get(), at, {{1, term, stamp}}), absl::OkStatus());
    storage_ = {};
    const std::string path = SimulatedNode::PathOf(SnapshotName(at));
    node_.files.SetContents(path, other.files.ReadContents(path));
  }
  std::map<std::string, std::string> Contents() const {
    std::map<std::string, std::string> contents;
    const std::vector<std::string> names = *node_.files.List("data/n1");
    for (const std::string& name : names) {
      contents[name] = node_.files.ReadContents(SimulatedNode::PathOf(name));
    }
    return contents;
  }
  // Appends entries until segment `last` is in use. Then takes a snapshot, if that is wanted, and
  // removes the segments that it replaces.
  void Use(SimulatedNode* node, uint64_t last, bool with_snapshot) {
    Open(node);
    Index index = storage_.recovered.log.back()->position.index;
    while (node->Segments().back() < last) {
      index = index.Next();
      storage_.log->Append({EntryRecord(index.value(), 1, std::string(900, '7'))});
      ASSERT_EQ(storage_.log->Sync(), absl::OkStatus());
    }
    if (with_snapshot) {
      ASSERT_EQ(TakeSnapshot(storage_.snapshots.get(), {Term(1), index}), absl::OkStatus());
      ASSERT_EQ(storage_.log->DropBelow(index), absl::OkStatus());
    }
    storage_ = {};
  }
  // Copies the whole directory over that of `node_`.
  void CopyFrom(const SimulatedNode& newest) {
    const std::vector<std::string> names = *newest.files.List("data/n1");
    for (const std::string& name : names) {
      const std::string path = SimulatedNode::PathOf(name);
      node_.files.SetContents(path, newest.files.ReadContents(path));
    }
  }
  void ExpectRefused(const std::string& why) {
    const std::map<std::string, std::string> before = Contents();
    const absl::Status refused = node_.Open().status();
    EXPECT_TRUE(absl::IsDataLoss(refused)) << refused;
    EXPECT_NE(std::string(refused.message()).find(why), std::string::npos) << refused;
    EXPECT_EQ(Contents(), before);
  }

  SimulatedNode node_;
  NodeStorage storage_;
};

TEST_F(Histories, OfASnapshotThatContradictsACommittedEntryAreRefused) {
  MakeLog();
  PutSnapshot(2, 4, kStamp);
  ExpectRefused("does not continue the log beside it, which was committed up to entry 6");
}

TEST_F(Histories, OfASnapshotThatEndsBehindTheLogMustContainWhatIsCommitted) {
  MakeLog();
  PutSnapshot(2, 9, kStamp);
  ExpectRefused("does not continue the log beside it");
}

// The number of a term may be the same in both.
TEST_F(Histories, AreToldApartByTheStampsOfTheirTerms) {
  MakeLog();
  PutSnapshot(1, 4, kOtherStamp);
  ExpectRefused("does not continue the log beside it");
}

TEST_F(Histories, OfTwoSnapshotsMustBeTheSame) {
  MakeLog(/*begins_its_term=*/false);
  ASSERT_EQ(TakeSnapshot(storage_.snapshots.get(), {Term(1), Index(3)}), absl::OkStatus());
  PutSnapshot(1, 5, kOtherStamp);
  ExpectRefused("does not continue snapshot-0000000000000003-0000000000000001");
}

// A backup was restored and used, and then the newest directory was copied over it. Without the gap
// in their numbers the newest segments would be read. With it they look like ones that a crash has
// left there although a snapshot replaces them.
TEST_F(Histories, OfSegmentsOnBothSidesOfAGapMustBeTheSame) {
  MakeLog();
  SimulatedNode newest = node_;
  Use(&newest, 2, /*with_snapshot=*/false);
  Use(&node_, 5, /*with_snapshot=*/true);
  ASSERT_GT(node_.Segments().front(), 3u);
  CopyFrom(newest);
  ExpectRefused(Concat(SimulatedNode::SegmentPath(node_.Segments()[2]), " does not continue ",
                       SegmentName(2)));
}

TEST_F(Histories, OfSegmentsThatFollowEachOtherMustBeTheSame) {
  MakeLog();
  Use(&node_, 2, /*with_snapshot=*/false);
  const SimulatedNode newest = node_;
  for (const uint64_t last : {3, 4}) {
    Use(&node_, last, /*with_snapshot=*/false);
    CopyFrom(newest);
    ExpectRefused(Concat(SimulatedNode::SegmentPath(3), " does not continue ", SegmentName(2)));
    node_ = newest;
  }
}

// A crash came after a snapshot was installed, and before the former one was removed.
TEST_F(Histories, ThatAreTheSameGoOn) {
  MakeLog();
  ASSERT_EQ(TakeSnapshot(storage_.snapshots.get(), {Term(1), Index(3)}), absl::OkStatus());
  PutSnapshot(1, 9, kStamp);
  ASSERT_NO_FATAL_FAILURE(Open(&node_));
  EXPECT_EQ(storage_.recovered.log_base.index, Index(9));
}

}  // namespace
}  // namespace tidemark::storage
