// Tests snapshots that are large enough to be loaded by several threads.
#include "node/storage/snapshot/snapshot_load.h"

#include <algorithm>
#include <cstdint>
#include <string>
#include <vector>

#include "common/base/concat.h"
#include "common/base/random.h"
#include "gtest/gtest.h"
#include "node/storage/files/memory_file_system.h"
#include "node/storage/snapshot/snapshot_writer.h"

namespace tidemark::storage {
namespace {

class LargeSnapshot : public ::testing::Test {
 protected:
  static constexpr uint64_t kKeys = 40'000;

  LargeSnapshot() {
    Random random(1);
    machine_.BeginTerm(1, 1, 0xabc);
    machine_.Configure(1, 0xc1, Limits());
    machine_.RaiseLevel(kv::kKeyVersionsLevel);
    machine_.Apply(2, {{0, 0, 0}, protocol::RegisterWriter{"n1", 11, 1}});
    for (uint64_t i = 3; i < 3 + kKeys; ++i) {
      protocol::Write write{Concat(i % 2 == 0 ? "\"" : "\"a/long/common/prefix/", i, "\"")};
      while (write.value.size() < (i % 10'000 == 0 ? 300'000 : 80)) {
        ConcatTo(&write.value, random.Next());
      }
      if (i % 7 == 0) write.ttl_ms = i;
      machine_.Apply(i, {{2, i, i}, write});
    }
    machine_.BeginSnapshot();
    machine_.NextSnapshotParts(SIZE_MAX, &parts_);
  }

  // Returns the size of the file.
  uint64_t Write() {
    const raft::Snapshot snapshot{{Term(1), Index(kKeys + 2)},
                                  {ClusterId(0xc1), {Member{"n1", Incarnation(11)}}}};
    std::string state;
    for (const kv::StatePart& part : parts_) wire::AppendStatePart(part, &state);
    absl::StatusOr<SnapshotWriter> writer = SnapshotWriter::Create(&files_, "file", snapshot);
    EXPECT_TRUE(writer->AppendState(state).ok());
    return writer->Finish()->file_bytes;
  }
  void ExpectSame(const absl::StatusOr<LoadedSnapshot>& loaded) const {
    ASSERT_TRUE(loaded.ok()) << loaded.status();
    const kv::ItemStore& data = loaded->machine->data();
    const kv::ItemStore& original = machine_.data();
    EXPECT_EQ(data.bytes(), original.bytes());
    EXPECT_EQ(data.expiring_count(), kKeys / 7);
    EXPECT_EQ(data.FirstExpiring(kv::ExpiryQueue::kAwaitingDeadline),
              data.FindItem("\"a/long/common/prefix/7\""));
    std::vector<const kv::Item*> in_order;
    for (const kv::Item* item : original.Select({}, kKeys)) {
      in_order.push_back(data.FindItem(item->key()));
    }
    EXPECT_TRUE(data.Select({}, SIZE_MAX) == in_order);
  }

  MemoryFileSystem files_;
  kv::StateMachine machine_;
  std::vector<kv::StatePart> parts_;
};

TEST_F(LargeSnapshot, LoadsWhateverTheOrderOfItsKeysIs) {
  Write();
  ExpectSame(LoadSnapshot(&files_, "file"));
  std::reverse(parts_.end() - kKeys / 2, parts_.end());
  Write();
  ExpectSame(LoadSnapshot(&files_, "file"));
}

TEST_F(LargeSnapshot, IsRefusedIfAKeyComesTwice) {
  parts_[10'000] = parts_[100];
  Write();
  const absl::Status refused = LoadSnapshot(&files_, "file").status();
  EXPECT_NE(refused.message().find("a key comes twice"), std::string::npos) << refused;
}

TEST_F(LargeSnapshot, IsLoadedWhileItsFileGrows) {
  std::string bytes(Write(), '\0');
  ASSERT_TRUE((*files_.Open("file", FileSystem::OpenMode::kRead))
                  ->ReadAt(0, bytes.size(), bytes.data())
                  .ok());
  const auto growing = *files_.Open("growing", FileSystem::OpenMode::kCreate);
  SnapshotLoader loader(&files_, "growing");
  for (size_t at = 0; at < bytes.size(); at += 100'000) {
    ASSERT_TRUE(growing->WriteAt(at, bytes.substr(at, 100'000)).ok());
    loader.LoadAvailable(*growing->Size());
  }
  // The first half has been loaded by now, so this goes unnoticed.
  ASSERT_TRUE(growing->WriteAt(0, std::string(bytes.size() / 2, 'x')).ok());
  ExpectSame(loader.Finish(KeySorting::kNow));
}

TEST_F(LargeSnapshot, LoadingPausesAtTheMemoryLimitAndResumesLater) {
  const uint64_t bytes = Write();
  EXPECT_TRUE(SnapshotLoader(&files_, "file").LoadRestWithin(uint64_t{64} << 20));
  SnapshotLoader loader(&files_, "file");
  loader.LoadAvailable(bytes, 0);
  EXPECT_FALSE(loader.LoadRestWithin(0));
  ExpectSame(loader.Finish(KeySorting::kNow));
}

TEST_F(LargeSnapshot, TheGaugeShowsTheMemoryOfALoaderUntilTheLoaderEnds) {
  const std::string value(1'000'000, '1');
  for (auto part = parts_.end() - 20; part != parts_.end(); ++part) {
    std::get<kv::KeyPart>(*part).value = value;
  }
  Write();
  std::atomic<uint64_t> gauge = 0;
  {
    SnapshotLoader loader(&files_, "file", &gauge);
    ASSERT_TRUE(loader.LoadRestWithin(UINT64_MAX));
    EXPECT_GT(gauge, 10'000'000u);
  }
  EXPECT_EQ(gauge, 0u);
}

TEST_F(LargeSnapshot, TheMemoryCheckAccountsForHighlyCompressedDataAtTheEnd) {
  const std::string compressible(1'000'000, '1');
  for (auto part = parts_.end() - 60; part != parts_.end(); ++part) {
    std::get<kv::KeyPart>(*part).value = compressible;
  }
  const uint64_t bytes = Write();
  SnapshotLoader loader(&files_, "file");
  loader.LoadAvailable(bytes, uint64_t{24} << 20);
  EXPECT_FALSE(loader.LoadRestWithin(uint64_t{24} << 20));
}

}  // namespace
}  // namespace tidemark::storage
