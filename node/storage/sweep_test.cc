// Truncates, changes, removes and exchanges every file of a directory. The node must either refuse
// to start and name the file, or lose nothing. README.md lists the expected results.
#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "gtest/gtest.h"
#include "node/kv/state_machine.h"
#include "node/raft/types.h"
#include "node/storage/node_storage.h"
#include "node/storage/testing/storage_testing.h"
#include "node/storage/wal/segment.h"

namespace tidemark::storage {
namespace {

constexpr char kSnapshot[] = "snapshot-0000000000000003-0000000000000001";

// A node with a directory in "data" that has several segments, a snapshot, a spare and a reserve.
struct Node {
  NodeId id = "n1";
  uint32_t cluster = 0xc1;  // that of TakeSnapshot
  Incarnation incarnation{7};
  SimulatedFileSystem files;

  absl::StatusOr<NodeStorage> Open() {
    return OpenNodeStorage(&files, "data", {id, {"n1", "n2"}}, incarnation, {.segment_bytes = 0});
  }
  std::string PathOf(const std::string& name) const { return "data/" + id + "/" + name; }

  void Make() {
    absl::StatusOr<NodeStorage> opened = Open();
    ASSERT_TRUE(opened.ok()) << opened.status();
    raft::ConfigurationEntry bootstrap{
        {ClusterId(cluster), {Member{"n1", Incarnation(11)}}}, raft::TermStamp(kStamp), {}};
    Store(&*opened, {HardStateRecord(1, "n1"),
                     std::make_shared<raft::Entry>(raft::Entry{{Term(1), Index(1)}, bootstrap})});
    ASSERT_EQ(TakeSnapshot(opened->snapshots.get(), {Term(1), Index(1)}), absl::OkStatus());
    for (uint64_t index = 2; index <= 36; ++index) {
      Store(&*opened, {EntryRecord(index, 1, std::string(1000, '7'))});
    }
    ASSERT_EQ(TakeSnapshot(opened->snapshots.get(), {Term(1), Index(3)}), absl::OkStatus());
    opened->log->RecordCommitIndex(Index(36));
    ASSERT_EQ(opened->log->WriteCommitHint(), absl::OkStatus());
  }
  static void Store(NodeStorage* storage, const std::vector<server::Record>& records) {
    storage->log->Append(records);
    ASSERT_EQ(storage->log->Sync(), absl::OkStatus());
    while (*storage->log->PreallocateStep()) continue;
  }
};

// Everything that a start returns, as one text.
std::string SumOfStorage(const NodeStorage& storage) {
  const server::RecoveredState& recovered = storage.recovered;
  const ComparableState remembered = ToComparableState(recovered);
  std::string sum = remembered.hard_state + remembered.writer_registration;
  for (const std::string& entry : remembered.log) sum += entry;
  sum += std::to_string(storage.incarnation.value()) + "," +
         std::to_string(recovered.commit_index.value()) + "," +
         std::to_string(recovered.log_base.index.value());
  if (!recovered.snapshot) return sum;
  return sum + "," + std::to_string(recovered.snapshot->last_included.index.value()) + "," +
         std::to_string(recovered.machine->Hash());
}

enum class Outcome { kRefused, kHarmless };

class Sweep : public testing::Test {
 protected:
  Sweep() {
    node_.Make();
    SimulatedFileSystem whole = node_.files;
    absl::StatusOr<NodeStorage> opened = node_.Open();
    EXPECT_TRUE(opened.ok()) << opened.status();
    if (opened.ok()) sum_ = SumOfStorage(*opened);
    opened = absl::UnknownError("closed");
    node_.files = whole;
  }

  std::vector<std::string> Names() const {
    std::vector<std::string> names = *node_.files.List("data/n1");
    EXPECT_EQ(names, (std::vector<std::string>{"identity", "lock", SegmentName(1), SegmentName(2),
                                               SegmentName(3), "reserve", kSnapshot, "spare"}));
    return names;
  }
  static bool IsNeeded(const std::string& name) {
    return name != "lock" && name != "reserve" && name != "spare";
  }
  static Outcome IfNeeded(const std::string& name) {
    return IsNeeded(name) ? Outcome::kRefused : Outcome::kHarmless;
  }

  // Starts a node from `files` and compares the result.
  void Expect(Outcome wanted, const SimulatedFileSystem& files, const std::string& what) {
    Node node;
    node.files = files;
    const absl::StatusOr<NodeStorage> opened = node.Open();
    if (wanted == Outcome::kHarmless) {
      ASSERT_TRUE(opened.ok()) << what << ": " << opened.status();
      ASSERT_EQ(SumOfStorage(*opened), sum_) << what;
      return;
    }
    ASSERT_FALSE(opened.ok()) << what << " is not noticed";
    const absl::Status& why = opened.status();
    ASSERT_TRUE(absl::IsDataLoss(why) || absl::IsFailedPrecondition(why)) << what << ": " << why;
    ASSERT_NE(why.message().find("data/n1"), absl::string_view::npos) << what << ": " << why;
    ASSERT_NE(why.message().find(". "), absl::string_view::npos) << why << " says not what to do";
  }
  void ExpectWith(Outcome wanted, const std::string& name, std::string_view bytes,
                  const std::string& what) {
    SimulatedFileSystem files = node_.files;
    files.SetContents(node_.PathOf(name), bytes);
    Expect(wanted, files, name + " " + what);
  }
  std::string Contents(const std::string& name) const {
    return node_.files.ReadContents(node_.PathOf(name));
  }
  // Not every offset in a segment is tried here, because damage_test does that.
  static size_t Step(const std::string& name, size_t of_segments) {
    if (name == "identity" || name == kSnapshot) return 1;
    return IsNeeded(name) ? of_segments : 4999;
  }

  // What a flipped bit at this offset does. Zeros after the records of a segment are not in use.
  Outcome IfFlipped(const std::string& name, size_t at) const {
    if (!ParseSegmentName(name)) return IfNeeded(name);
    const std::string bytes = Contents(name);
    const size_t trailer = bytes.size() - kSegmentTrailerBytes;
    const bool announces = bytes.find_last_not_of('\0') >= trailer;
    const size_t end = bytes.find_last_not_of('\0', trailer - 1) + 1;
    const bool unused = at >= end && (at < trailer || !announces);
    return unused ? Outcome::kHarmless : Outcome::kRefused;
  }

  // Replaces each file of this node by the file of the same name from `other`.
  void ExpectExchanged(const Node& other, const std::vector<std::string>& harmless) {
    for (const std::string& name : Names()) {
      if (!other.files.Exists(other.PathOf(name))) continue;
      const bool is = std::ranges::contains(harmless, name);
      ExpectWith(is ? Outcome::kHarmless : IfNeeded(name), name,
                 other.files.ReadContents(other.PathOf(name)), "is another one's");
    }
  }

  Node node_;
  std::string sum_;
};

TEST_F(Sweep, OfFilesThatAreCutShort) {
  for (const std::string& name : Names()) {
    const std::string bytes = Contents(name);
    for (size_t size = 0; size < bytes.size(); size += Step(name, 11)) {
      ExpectWith(IfNeeded(name), name, bytes.substr(0, size), "cut to " + std::to_string(size));
      if (HasFatalFailure()) return;
    }
  }
}

TEST_F(Sweep, OfFilesThatAreLonger) {
  for (const std::string& name : Names()) {
    // Bytes after the end of a segment are ignored.
    const bool refused = name == "identity" || name == kSnapshot;
    ExpectWith(refused ? Outcome::kRefused : Outcome::kHarmless, name, Contents(name) + "more",
               "with something behind it");
  }
}

TEST_F(Sweep, OfFlippedBits) {
  for (const std::string& name : Names()) {
    std::string bytes = Contents(name);
    for (size_t bit = 0; bit < bytes.size() * 8; bit += Step(name, 61)) {
      bytes[bit / 8] = static_cast<char>(bytes[bit / 8] ^ (1 << bit % 8));
      ExpectWith(IfFlipped(name, bit / 8), name, bytes,
                 "with bit " + std::to_string(bit) + " flipped");
      if (HasFatalFailure()) return;
      bytes[bit / 8] = static_cast<char>(bytes[bit / 8] ^ (1 << bit % 8));
    }
  }
}

TEST_F(Sweep, OfFilesThatAreMissing) {
  for (const std::string& name : Names()) {
    SimulatedFileSystem files = node_.files;
    ASSERT_EQ(files.Remove(node_.PathOf(name)), absl::OkStatus());
    // Here the log still has its first entry, so it does not need the snapshot.
    const bool harmless = name == kSnapshot;
    if (!harmless) Expect(IfNeeded(name), files, name + " is missing");
  }
}

TEST_F(Sweep, OfASnapshotThatTheLogNeeds) {
  absl::StatusOr<NodeStorage> opened = node_.Open();
  ASSERT_TRUE(opened.ok()) << opened.status();
  ASSERT_EQ(TakeSnapshot(opened->snapshots.get(), {Term(1), Index(20)}), absl::OkStatus());
  ASSERT_EQ(opened->log->DropBelow(Index(20)), absl::OkStatus());
  opened = absl::UnknownError("closed");
  SimulatedFileSystem files = node_.files;
  ASSERT_EQ(files.Remove(node_.PathOf("snapshot-0000000000000014-0000000000000001")),
            absl::OkStatus());
  Expect(Outcome::kRefused, files, "the snapshot is missing");
}

TEST_F(Sweep, OfFilesOfAnotherNodeOfTheCluster) {
  Node other{.id = "n2", .incarnation = Incarnation(8)};
  other.Make();
  // Snapshots contain nothing that belongs to a node, so both nodes have the same file.
  ExpectExchanged(other, {kSnapshot});
}

TEST_F(Sweep, OfFilesOfANodeOfAnotherCluster) {
  // All snapshots from TakeSnapshot belong to cluster c1.
  Node other{.cluster = 0xc2, .incarnation = Incarnation(8)};
  absl::StatusOr<NodeStorage> opened = other.Open();
  ASSERT_TRUE(opened.ok()) << opened.status();
  raft::ConfigurationEntry bootstrap{
      {ClusterId(0xc2), {Member{"n1", Incarnation(11)}}}, raft::TermStamp(kStamp), {}};
  Node::Store(&*opened, {std::make_shared<raft::Entry>(raft::Entry{{Term(1), Index(1)}, bootstrap}),
                         EntryRecord(2, 1), EntryRecord(3, 1)});
  opened = absl::UnknownError("closed");
  ExpectExchanged(other, {});
  // Put this node's snapshot into the other node's directory.
  SimulatedFileSystem files = other.files;
  files.SetContents(node_.PathOf(kSnapshot), Contents(kSnapshot));
  Expect(Outcome::kRefused, files, "a snapshot of another cluster");
}

// Replaces one file by its state from when there were two segments fewer.
TEST_F(Sweep, OfFilesOfThisNodeFromBefore) {
  Node before;
  absl::StatusOr<NodeStorage> opened = before.Open();
  ASSERT_TRUE(opened.ok()) << opened.status();
  const std::string identity = before.files.ReadContents(before.PathOf("identity"));
  const std::string segment = before.files.ReadContents(before.PathOf(SegmentName(1)));
  ExpectWith(Outcome::kHarmless, "identity", identity, "does not know its cluster yet");
  ExpectWith(Outcome::kRefused, SegmentName(1), segment, "is as it was at first");
}

}  // namespace
}  // namespace tidemark::storage
