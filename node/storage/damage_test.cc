// Tests README.md's rules one by one: what a crash leaves behind is removed, and what the disk has
// changed is refused.
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "node/storage/files/bytes.h"
#include "node/storage/node_storage.h"
#include "node/storage/testing/storage_testing.h"
#include "node/storage/wal/frame.h"
#include "node/storage/wal/identity.h"
#include "node/storage/wal/read_log.h"
#include "node/storage/wal/segment.h"
#include "xxhash.h"

namespace tidemark::storage {
namespace {

constexpr size_t kSector = 512;

using Batch = std::vector<server::Record>;

std::string Flipped(std::string bytes, size_t bit) {
  bytes[bit / 8] = static_cast<char>(bytes[bit / 8] ^ (1 << bit % 8));
  return bytes;
}

class DamageTest : public testing::Test {
 protected:
  absl::StatusOr<RecoveredLog> Read() {
    return ReadLog(&node_.files, "data/n1", SimulatedNode::kIncarnation, std::nullopt);
  }

  // Writes and syncs each batch separately. Notes where each one ends in its segment.
  void Write(const std::vector<Batch>& batches) {
    auto storage = node_.Open();
    ASSERT_TRUE(storage.ok()) << storage.status();
    ends_.assign(1, Read()->records_end);
    for (const Batch& batch : batches) {
      storage->log->Append(batch);
      ASSERT_EQ(storage->log->Sync(), absl::OkStatus());
      ends_.push_back(Read()->records_end);
      records_.append_range(batch);
    }
    bytes_ = node_.files.ReadContents(log_);
  }
  void WriteAnew(const std::vector<Batch>& batches) {
    node_.files = SimulatedFileSystem();
    records_.clear();
    Write(batches);
  }

  Batch First(size_t records) const {
    return {records_.begin(), records_.begin() + static_cast<std::ptrdiff_t>(records)};
  }

  // Replaces the first segment by `bytes` and opens it. It must contain the first `records`
  // records, end at `end`, and accept another record.
  void ExpectCut(const std::string& bytes, size_t records, uint64_t end) {
    node_.files.SetContents(log_, bytes);
    Batch expected = First(records);
    {
      auto storage = node_.Open();
      ASSERT_TRUE(storage.ok()) << storage.status();
      EXPECT_EQ(ToComparableState(storage->recovered), StateAfterRecords(expected));
      EXPECT_EQ(storage->notices.empty(), bytes == Whole(end));
      EXPECT_EQ(node_.files.ReadContents(log_), Whole(end));
      storage->log->Append({MakeRegistrationRecord(1000)});
      EXPECT_EQ(storage->log->Sync(), absl::OkStatus());
    }
    expected.push_back(MakeRegistrationRecord(1000));
    auto again = node_.Open();
    ASSERT_TRUE(again.ok()) << again.status();
    EXPECT_EQ(ToComparableState(again->recovered), StateAfterRecords(expected));
    EXPECT_TRUE(again->notices.empty());
  }

  // Replaces the file by `bytes`. It must be refused as damaged at `offset`, and not be changed.
  void ExpectDamage(const std::string& path, const std::string& bytes, uint64_t offset) {
    node_.files.SetContents(path, bytes);
    const absl::Status refused = node_.Open().status();
    ASSERT_TRUE(absl::IsDataLoss(refused)) << refused;
    const std::string where = path + " is damaged at byte " + std::to_string(offset) + ":";
    EXPECT_EQ(std::string(refused.message()).find(where), 0u) << refused << " not at " << offset;
    ASSERT_EQ(node_.files.ReadContents(path), bytes);
  }
  void ExpectDamage(const std::string& bytes, uint64_t offset) {
    ExpectDamage(log_, bytes, offset);
  }

  // The contents of the first segment up to `end`, followed by zeros.
  std::string Whole(uint64_t end) const {
    std::string bytes = bytes_.substr(0, end);
    bytes.resize(bytes_.size(), '\0');
    return bytes;
  }
  std::string WithZeros(uint64_t from, uint64_t to) const {
    std::string bytes = bytes_;
    for (uint64_t i = from; i < to; ++i) bytes[i] = 0;
    return bytes;
  }
  // The contents with an intact record after the last one, which the writer would not write there.
  std::string WithRecord(const std::string& payload) const {
    const uint64_t end = ends_.back();
    std::string added(kFrameBytes, '\0');
    added += payload;
    SealRecord(end, end, 0, &added);
    std::string bytes = bytes_;
    return bytes.replace(end, added.size(), added);
  }

  SimulatedNode node_;
  std::string log_ = SimulatedNode::SegmentPath(1);
  std::string bytes_;
  std::vector<uint64_t> ends_;  // of the header and of each batch
  Batch records_;
};

// A segment was filled and synced before it got its name.
TEST_F(DamageTest, ALogCutShortAtAnyByteIsDamage) {
  std::vector<Batch> batches = {{HardStateRecord(1, "n1")}, {TermStartRecord(1, 1)}};
  for (uint64_t index = 2; index < 20; ++index) {
    batches.push_back({EntryRecord(index, 1, std::string(index * 37 % 900, '7'))});
  }
  Write(batches);
  ASSERT_EQ(node_.Segments().size(), 1u);
  auto file = node_.files.Open(log_, FileSystem::OpenMode::kReadWrite);
  ASSERT_TRUE(file.ok());
  for (uint64_t size = bytes_.size(); size-- > 0;) {
    ASSERT_EQ((*file)->Truncate(size), absl::OkStatus());
    const absl::Status refused = Read().status();
    ASSERT_TRUE(absl::IsDataLoss(refused)) << size << ": " << refused;
    const uint64_t at = size < kSegmentHeaderBytes ? 0 : size;
    const std::string where = log_ + " is damaged at byte " + std::to_string(at) + ":";
    ASSERT_EQ(std::string(refused.message()).find(where), 0u) << size << ": " << refused;
  }
  ExpectDamage(bytes_.substr(0, bytes_.size() - 1), bytes_.size() - 1);
}

TEST_F(DamageTest, ARecordThatWasNeverWrittenIsTheEnd) {
  Write({{HardStateRecord(1, "n1")},
         {TermStartRecord(1, 1)},
         {EntryRecord(2, 1)},
         {MakeRegistrationRecord(3)}});
  ExpectCut(Whole(ends_[4]), 4, ends_[4]);
  ExpectCut(Whole(ends_[3]), 3, ends_[3]);
}

TEST_F(DamageTest, HeadersAreNeverTorn) {
  Write({});
  for (uint64_t size = 0; size < kSegmentHeaderBytes; ++size) {
    ExpectDamage(bytes_.substr(0, size), 0);
  }
  node_.files.SetContents(log_, bytes_);
  const std::string path = SimulatedNode::PathOf("identity");
  const std::string identity = node_.files.ReadContents(path);
  for (uint64_t size = 0; size < identity.size(); ++size) {
    ExpectDamage(path, identity.substr(0, size), 0);
  }
}

// Returns what the only notice of a start says.
std::string NoticeOf(const absl::StatusOr<NodeStorage>& opened) {
  EXPECT_TRUE(opened.ok()) << opened.status();
  if (!opened.ok() || opened->notices.size() != 1) return "";
  return opened->notices[0];
}

// Nothing is lost there. But the disk should be checked.
TEST_F(DamageTest, AFlippedBitBehindTheRecordsIsSetBack) {
  Write({{HardStateRecord(1, "n1")}, {TermStartRecord(1, 1)}, {EntryRecord(2, 1)}});
  const uint64_t end = ends_.back();
  for (const uint64_t at : {end, end + 30, end + kSector, bytes_.size() - 17, bytes_.size() - 1}) {
    node_.files.SetContents(log_, Flipped(bytes_, at * 8 + 3));
    EXPECT_EQ(Read()->segments[0].bit_flip_offsets, std::vector<uint64_t>{at});
    const absl::StatusOr<NodeStorage> opened = node_.Open();
    EXPECT_THAT(NoticeOf(opened),
                testing::StartsWith(log_ + " had changed at byte " + std::to_string(at) + ", "));
    EXPECT_EQ(ToComparableState(opened->recovered), StateAfterRecords(records_));
    EXPECT_EQ(node_.files.ReadContents(log_), bytes_);
  }
}

TEST_F(DamageTest, AFlippedBitBehindATornTailIsSetBackToo) {
  Write({{HardStateRecord(1, "n1")},
         {EntryRecord(1, 1, std::string(3 * kSector, '7')), EntryRecord(2, 1)}});
  const uint64_t torn = (ends_[1] / kSector + 1) * kSector;
  std::string bytes = WithZeros(torn, torn + kSector);
  bytes[bytes.size() - 5 * kSector] = 4;
  node_.files.SetContents(log_, bytes);
  const absl::StatusOr<NodeStorage> opened = node_.Open();
  ASSERT_TRUE(opened.ok()) << opened.status();
  EXPECT_THAT(
      opened->notices,
      testing::ElementsAre(testing::HasSubstr("had changed at byte"),
                           testing::StartsWith("cut " + std::to_string(ends_[2] - ends_[1]))));
  EXPECT_EQ(node_.files.ReadContents(log_), Whole(ends_[1]));
}

TEST_F(DamageTest, EveryFlippedBitIsFound) {
  // The end of the last record should be almost alone in its sector.
  const Batch small = {HardStateRecord(1, "n1"), TermStartRecord(1, 1), EntryRecord(2, 1),
                       MakeRegistrationRecord(1)};
  Write({small,
         {EntryRecord(3, 1, std::string(1800, '7'))},
         {HardStateRecord(2, "n2")},
         {EntryRecord(4, 1)}});
  ASSERT_EQ(node_.Open()->notices.size(), 0u);
  for (size_t bit = 0; bit < bytes_.size() * 8; ++bit) {
    node_.files.SetContents(log_, Flipped(bytes_, bit));
    const absl::StatusOr<RecoveredLog> found = Read();
    if (bit < ends_.back() * 8) {
      ASSERT_TRUE(absl::IsDataLoss(found.status())) << "bit " << bit << ": " << found.status();
    } else {
      ASSERT_TRUE(found.ok()) << "bit " << bit << ": " << found.status();
      ASSERT_EQ(found->segments[0].bit_flip_offsets, std::vector<uint64_t>{bit / 8});
    }
  }
}

// A flipped bit in the last record must not be mistaken for a torn record, wherever the record
// begins in its sector.
TEST_F(DamageTest, EveryFlippedBitOfTheLastRecordIsFoundWhereverItStands) {
  for (size_t value_bytes = 1; value_bytes <= kSector; value_bytes += 5) {
    WriteAnew({{EntryRecord(1, 1, std::string(value_bytes, '7'))},
               {HardStateRecord(3, "n2"), HardStateRecord(4)}});
    for (size_t bit = ends_[1] * 8; bit < ends_[2] * 8; ++bit) {
      node_.files.SetContents(log_, Flipped(bytes_, bit));
      const absl::Status status = Read().status();
      ASSERT_TRUE(absl::IsDataLoss(status)) << value_bytes << ", bit " << bit << ": " << status;
    }
  }
}

TEST_F(DamageTest, EveryFlippedBitOfAnIdentityIsFound) {
  Write({});
  const std::string path = SimulatedNode::PathOf("identity");
  const std::string identity = node_.files.ReadContents(path);
  for (size_t bit = 0; bit < identity.size() * 8; ++bit) {
    ExpectDamage(path, Flipped(identity, bit), 0);
    if (HasFailure()) return;
  }
}

TEST_F(DamageTest, DamageIsNamedWithTheRecordThatItIsIn) {
  Write({{MakeRegistrationRecord(1)}, {MakeRegistrationRecord(2)}, {MakeRegistrationRecord(3)}});
  for (size_t batch = 0; batch < 3; ++batch) {
    for (const uint64_t at : {ends_[batch], ends_[batch] + 5, ends_[batch + 1] - 1}) {
      ExpectDamage(Flipped(bytes_, at * 8 + 6), ends_[batch]);
    }
  }
}

TEST_F(DamageTest, ARecordOutOfPlaceIsDamage) {
  Write({{MakeRegistrationRecord(1)}, {MakeRegistrationRecord(2)}, {MakeRegistrationRecord(3)}});
  const uint64_t record = ends_[1] - ends_[0];
  std::string swapped = bytes_;
  swapped.replace(ends_[0], record, bytes_.substr(ends_[1], record));
  ExpectDamage(swapped, ends_[0]);
  std::string repeated = bytes_;
  repeated.replace(ends_[3], record, bytes_.substr(ends_[2], record));
  ExpectDamage(repeated, ends_[3]);
}

class BatchOverSectorsTest : public DamageTest {
 protected:
  // Entry 2 extends over several sectors, beginning with first_sector_. Entry 3 follows it, intact.
  void WriteLargeBatch() {
    const std::string value(3 * kSector, '7');
    Write({{EntryRecord(1, 1)}, {EntryRecord(2, 1, value), EntryRecord(3, 1)}});
    first_sector_ = (ends_[1] / kSector + 1) * kSector;
    ASSERT_LT(first_sector_ + 2 * kSector, ends_[2]);
  }
  uint64_t first_sector_ = 0;
};

TEST_F(BatchOverSectorsTest, ASectorOfTheLastBatchThatWasNeverWrittenIsTheEnd) {
  WriteLargeBatch();
  ExpectCut(WithZeros(first_sector_, first_sector_ + kSector), 1, ends_[1]);
  ExpectCut(WithZeros(ends_[1], first_sector_), 1, ends_[1]);
}

TEST_F(BatchOverSectorsTest, ASectorOfTheLastBatchThatHoldsSomethingElseIsDamage) {
  WriteLargeBatch();
  ExpectDamage(WithZeros(first_sector_, first_sector_ + kSector - 1), ends_[1]);
}

TEST_F(BatchOverSectorsTest, AnEmptySectorThatHadBeenSyncedIsDamage) {
  WriteLargeBatch();
  const uint64_t damaged = ends_[1];
  Write({{MakeRegistrationRecord(1)}});
  ExpectDamage(WithZeros(first_sector_, first_sector_ + kSector), damaged);
}

// Returns the record of an entry with index 0, which the encoder refuses.
std::string EntryZero() {
  constexpr uint64_t kIndex = 0x1122334455667788;
  std::string sought;
  AppendInteger(kIndex, &sought);
  std::string bytes = EncodeRecord(TermStartRecord(kIndex, 1));
  return bytes.replace(bytes.find(sought), sought.size(), sought.size(), '\0');
}

TEST_F(DamageTest, RecordsThatDoNotFollowFromEachOtherAreDamage) {
  struct Case {
    server::Record first;
    std::string second;
    std::string what;
  };
  const std::vector<Case> cases = {
      {EntryRecord(1, 1), EncodeRecord(EntryRecord(3, 1)),
       "entry 3 stands where at most entry 2 can stand"},
      {EntryRecord(1, 1), EntryZero(), "expected the place of an entry"},
      {EntryRecord(1, 2), EncodeRecord(EntryRecord(2, 1)), "entry 2 has term 1, below term 2"},
      {HardStateRecord(2, "n1"), EncodeRecord(HardStateRecord(1, "n1")),
       "the term goes back from 2 to 1"},
      {MakeRegistrationRecord(2), EncodeRecord(MakeRegistrationRecord(1)),
       "the number of the node's writer goes back from 2 to 1"},
  };
  for (const auto& [first, second, what] : cases) {
    WriteAnew({{first}});
    ExpectDamage(WithRecord(second), ends_[1]);
    EXPECT_THAT(std::string(Read().status().message()), testing::HasSubstr(what));
  }
}

TEST_F(DamageTest, AnotherFormatIsNotDamage) {
  Write({});
  const auto expect_refused = [&](const std::string& path, size_t checksummed) {
    const std::string was = node_.files.ReadContents(path);
    std::string other = was;
    other[8] = 5;  // commands had another encoding
    const uint64_t checksum = XXH3_64bits(other.data(), checksummed);
    for (size_t i = 0; i < 8; ++i) other[checksummed + i] = static_cast<char>(checksum >> (8 * i));
    node_.files.SetContents(path, other);
    const absl::Status refused = node_.Open().status();
    EXPECT_TRUE(absl::IsFailedPrecondition(refused)) << refused;
    EXPECT_NE(std::string(refused.message()).find(path), std::string::npos) << refused;
    EXPECT_NE(std::string(refused.message()).find("format 5"), std::string::npos) << refused;
    node_.files.SetContents(path, was);
  };
  expect_refused(log_, kSegmentHeaderBytes - 8);
  const std::string identity = SimulatedNode::PathOf("identity");
  expect_refused(identity, node_.files.ReadContents(identity).size() - 8);
}

// --- Several segments ---------------------------------------------------------------------------

class SegmentsTest : public DamageTest {
 protected:
  SegmentsTest() {
    std::vector<Batch> batches;
    for (uint64_t index = 1; index <= 40; ++index) {
      batches.push_back({EntryRecord(index, 1, std::string(1000, '7'))});
    }
    Write(batches);
    EXPECT_EQ(node_.Segments(), (std::vector<uint64_t>{1, 2, 3}));
  }
};

TEST_F(SegmentsTest, EveryFlippedBitOfAFormerSegmentIsFound) {
  const std::string path = SimulatedNode::SegmentPath(2);
  const std::string bytes = node_.files.ReadContents(path);
  const size_t trailer = bytes.size() - kSegmentTrailerBytes;
  const size_t end = bytes.find_last_not_of('\0', trailer - 1) + 1;
  for (size_t bit = 0; bit < bytes.size() * 8; bit += bit < 2000 * 8 ? 1 : 11) {
    node_.files.SetContents(path, Flipped(bytes, bit));
    const absl::StatusOr<RecoveredLog> found = Read();
    const absl::Status& status = found.status();
    if (bit / 8 >= end && bit / 8 < trailer) {
      ASSERT_TRUE(found.ok()) << "bit " << bit << ": " << status;
      ASSERT_EQ(found->segments[1].bit_flip_offsets, std::vector<uint64_t>{bit / 8});
      continue;
    }
    ASSERT_TRUE(absl::IsDataLoss(status)) << "bit " << bit << ": " << status;
    ASSERT_EQ(std::string(status.message()).find(path), 0u) << status;
  }
}

TEST_F(SegmentsTest, AFormerSegmentIsNeverTorn) {
  const std::string path = SimulatedNode::SegmentPath(2);
  const std::string bytes = node_.files.ReadContents(path);
  for (const size_t size : {size_t{0}, kSegmentHeaderBytes, kSector, bytes.size() - 1}) {
    node_.files.SetContents(path, bytes.substr(0, size));
    EXPECT_TRUE(absl::IsDataLoss(Read().status())) << Read().status();
    std::string zeros = bytes.substr(0, size);
    zeros.resize(bytes.size(), '\0');
    if (size > bytes.size() - kSector) continue;  // there were only zeros anyway
    node_.files.SetContents(path, zeros);
    EXPECT_TRUE(absl::IsDataLoss(Read().status())) << Read().status();
  }
}

// The first batch was on disk before the segment got its name.
TEST_F(SegmentsTest, TheFirstBatchOfASegmentIsNeverTorn) {
  const std::string path = SimulatedNode::SegmentPath(3);
  std::string bytes = node_.files.ReadContents(path);
  for (size_t i = kSegmentHeaderBytes; i < bytes.size(); ++i) bytes[i] = 0;
  ExpectDamage(path, bytes, kSegmentHeaderBytes);
}

TEST_F(SegmentsTest, AMissingSegmentIsDamage) {
  const SimulatedFileSystem whole = node_.files;
  for (const uint64_t missing : {1u, 2u, 3u}) {
    node_.files = whole;
    ASSERT_EQ(node_.files.Remove(SimulatedNode::SegmentPath(missing)), absl::OkStatus());
    const absl::Status refused = node_.Open().status();
    EXPECT_TRUE(absl::IsDataLoss(refused)) << missing << ": " << refused;
  }
  for (const uint64_t number : node_.Segments()) {
    ASSERT_EQ(node_.files.Remove(SimulatedNode::SegmentPath(number)), absl::OkStatus());
  }
  EXPECT_TRUE(absl::IsDataLoss(node_.Open().status())) << node_.Open().status();
}

TEST_F(SegmentsTest, ASegmentOfAnotherStartOrUnderAnotherNameIsDamage) {
  SimulatedNode other;
  ASSERT_TRUE(
      OpenNodeStorage(&other.files, "data", {"n1", {"n1"}}, Incarnation(8), {.segment_bytes = 0})
          .ok());
  const std::string foreign = other.files.ReadContents(log_);
  ExpectDamage(foreign, 0);
  ExpectDamage(node_.files.ReadContents(SimulatedNode::SegmentPath(2)), 0);
}

// Nothing is wrong with what is in these files.
TEST_F(SegmentsTest, WhoeverHasRenamedASegmentIsToldItsName) {
  const std::string second = SimulatedNode::SegmentPath(2);
  const std::string third = SimulatedNode::SegmentPath(3);
  const std::string bytes = node_.files.ReadContents(second);
  node_.files.SetContents(second, node_.files.ReadContents(third));
  node_.files.SetContents(third, bytes);
  EXPECT_THAT(
      std::string(node_.Open().status().message()),
      testing::AllOf(testing::StartsWith(second + " is damaged at byte 0: it was written as " +
                                         SegmentName(3)),
                     testing::HasSubstr("Give it its name back"),
                     testing::Not(testing::HasSubstr("backup"))));
}

TEST_F(SegmentsTest, AFileThatTheLogDoesNotKnowIsNamed) {
  const SimulatedFileSystem whole = node_.files;
  for (const uint64_t number : {4u, 9u}) {
    const std::string path = SimulatedNode::SegmentPath(number);
    for (const std::string& bytes :
         {std::string(), std::string(9'999, 'x'), node_.files.ReadContents(log_)}) {
      node_.files = whole;
      node_.files.SetContents(path, bytes);
      EXPECT_THAT(std::string(node_.Open().status().message()),
                  testing::StartsWith(path + " does not continue " + SegmentName(3)));
      ASSERT_EQ(node_.files.Remove(path), absl::OkStatus());
      EXPECT_TRUE(node_.Open().ok());
    }
  }
}

TEST_F(SegmentsTest, AnIdentityThatIsMissingBesideRecordsIsDamage) {
  ASSERT_EQ(node_.files.Remove(SimulatedNode::PathOf("identity")), absl::OkStatus());
  const absl::Status refused = node_.Open().status();
  EXPECT_TRUE(absl::IsDataLoss(refused)) << refused;
  EXPECT_EQ(std::string(refused.message()).find("data/n1/identity is damaged"), 0u) << refused;
}

TEST_F(DamageTest, AStartThatCameToNoEndIsMadeAnew) {
  Write({});
  ASSERT_EQ(node_.files.Remove(SimulatedNode::PathOf("identity")), absl::OkStatus());
  auto storage = node_.Open();
  ASSERT_TRUE(storage.ok()) << storage.status();
  EXPECT_TRUE(storage->is_new);
}

}  // namespace
}  // namespace tidemark::storage
