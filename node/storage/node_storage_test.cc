// Creates, writes, closes and reopens nodes' directories, without any damage.
#include "node/storage/node_storage.h"

#include <sys/wait.h>
#include <unistd.h>

#include <chrono>
#include <filesystem>
#include <limits>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "gtest/gtest.h"
#include "node/storage/testing/storage_testing.h"

namespace tidemark::storage {
namespace {

constexpr Incarnation kFirst{0x0102030405060708u};
constexpr Incarnation kSecond{99};

class NodeStorageTest : public testing::Test {
 protected:
  static DirectoryOwner OwnerOf(const std::string& id) { return {id, {"n1", "n2", "n3"}}; }

  NodeStorage Open(const std::string& id = "n1", Incarnation fresh = kFirst) {
    absl::StatusOr<NodeStorage> storage =
        OpenNodeStorage(PosixFileSystem(), dir_, OwnerOf(id), fresh);
    EXPECT_TRUE(storage.ok()) << storage.status();
    return storage.ok() ? *std::move(storage) : NewMemoryStorage(fresh);
  }
  absl::Status OpenError(const std::string& dir, const DirectoryOwner& owner = OwnerOf("n1")) {
    return OpenNodeStorage(PosixFileSystem(), dir, owner, kFirst).status();
  }
  static void Store(const NodeStorage& storage, const std::vector<server::Record>& records) {
    storage.log->Append(records);
    ASSERT_EQ(storage.log->Sync(), absl::OkStatus());
  }
  static bool Says(const absl::Status& status, std::string_view what) {
    return std::string_view(std::string(status.message())).contains(what);
  }

  std::string dir_ = FreshDirectory();
};

TEST_F(NodeStorageTest, AFreshOneRemembersNothingAndIsTheGivenIncarnation) {
  const NodeStorage storage = Open();
  EXPECT_EQ(storage.incarnation, kFirst);
  EXPECT_TRUE(storage.is_new);
  EXPECT_EQ(ToComparableState(storage.recovered), StateAfterRecords({}));
  EXPECT_EQ(storage.recovered.log_base, raft::LogPosition());
  EXPECT_TRUE(storage.notices.empty());
  EXPECT_GT(storage.log->free_space(), 3u << 20);
}

TEST_F(NodeStorageTest, ACommandDatesTheLogAndOtherRecordsMoveItsTimeJustEnoughForRsync) {
  Store(Open(), {HardStateRecord(1, "n1"), TermStartRecord(1, 1), EntryRecord(2, 1)});
  const uint64_t recent_us = Open().log->WrittenByUs();
  const std::string segment = dir_ + "/n1/log-0000000000000001";
  constexpr std::chrono::microseconds kDay = std::chrono::hours(24);
  std::filesystem::last_write_time(segment, std::filesystem::last_write_time(segment) - kDay);

  EXPECT_EQ(Open().log->WrittenByUs(), recent_us - kDay.count());
  Store(Open(), {HardStateRecord(2, "n2"), TermStartRecord(3, 2), MakeRegistrationRecord(1)});
  EXPECT_EQ(Open().log->WrittenByUs(), recent_us - kDay.count() + 1'000'000);
  Store(Open(), {EntryRecord(4, 2)});
  EXPECT_GE(Open().log->WrittenByUs(), recent_us);
}

TEST_F(NodeStorageTest, TheLogIsDatedLaterByAsMuchAsTheClockOfTheFilesIsBehind) {
  constexpr uint64_t kLagUs = 600'500'000;
  Store(Open(), {HardStateRecord(1, "n1"), TermStartRecord(1, 1), EntryRecord(2, 1)});
  const uint64_t by_the_files_us = Open().log->WrittenByUs();
  const auto written_by_us = [this](WallClock clock) {
    return OpenNodeStorage(PosixFileSystem(), dir_, OwnerOf("n1"), kFirst, {.wall_clock = clock})
        .value()
        .log->WrittenByUs();
  };

  const uint64_t corrected_us = written_by_us([] { return SystemWallClock() + kLagUs; });
  EXPECT_GE(corrected_us, by_the_files_us + kLagUs);
  EXPECT_LT(corrected_us, by_the_files_us + 2 * kLagUs);
  EXPECT_EQ(written_by_us([] { return SystemWallClock() - kLagUs; }), by_the_files_us);
}

TEST_F(NodeStorageTest, ASegmentThatBeginsWithoutACommandIsNotDatedBeforeTheLastCommand) {
  const NodeStorage storage = Open();
  while (storage.log->PreallocateStep().value()) continue;
  for (const auto& file : std::filesystem::directory_iterator(dir_ + "/n1")) {
    std::filesystem::last_write_time(file, file.last_write_time() - std::chrono::hours(24));
  }
  Store(storage, {HardStateRecord(1, "n1"), TermStartRecord(1, 1), EntryRecord(2, 1)});
  const uint64_t command_written_by_us = storage.log->WrittenByUs();
  const std::vector<server::Record> votes(5'000, HardStateRecord(2, "n2"));
  while (!std::filesystem::exists(dir_ + "/n1/log-0000000000000002")) {
    ASSERT_NO_FATAL_FAILURE(Store(storage, votes));
  }
  EXPECT_GE(storage.log->WrittenByUs(), command_written_by_us);
}

TEST_F(NodeStorageTest, AReopenedOneRemembersWhatWasSyncedAndWhoItIs) {
  const std::vector<server::Record> first = {HardStateRecord(1, "n1"), TermStartRecord(1, 1),
                                             EntryRecord(2, 1), MakeRegistrationRecord(1)};
  const std::vector<server::Record> second = {EntryRecord(3, 1), HardStateRecord(4, "n2"),
                                              EntryRecord(4, 4), MakeRegistrationRecord(2)};
  Store(Open(), first);
  Store(Open("n1", kSecond), second);

  std::vector<server::Record> all = first;
  all.append_range(second);
  const NodeStorage storage = Open("n1", kSecond);
  EXPECT_EQ(storage.incarnation, kFirst);
  EXPECT_FALSE(storage.is_new);
  EXPECT_EQ(ToComparableState(storage.recovered), StateAfterRecords(all));
  EXPECT_TRUE(storage.notices.empty());
}

TEST_F(NodeStorageTest, AnEntryReplacesTheLogFromItsIndexOn) {
  Store(Open(), {EntryRecord(1, 1), EntryRecord(2, 1), EntryRecord(3, 1), EntryRecord(4, 1)});
  Store(Open(), {EntryRecord(2, 2, "\"new\"")});
  EXPECT_EQ(ToComparableState(Open().recovered),
            StateAfterRecords({EntryRecord(1, 1), EntryRecord(2, 2, "\"new\"")}));
}

TEST_F(NodeStorageTest, WhatWasNotSyncedIsNotPromised) {
  {
    const NodeStorage storage = Open();
    Store(storage, {EntryRecord(1, 1)});
    storage.log->Append({EntryRecord(2, 1)});
  }
  EXPECT_EQ(ToComparableState(Open().recovered), StateAfterRecords({EntryRecord(1, 1)}));
}

TEST_F(NodeStorageTest, SyncingNothingIsNothing) {
  const NodeStorage storage = Open();
  const std::string log = dir_ + "/n1/log-0000000000000001";
  const std::string before = ReadFile(log);
  EXPECT_EQ(before.size(), 4u << 20);
  EXPECT_EQ(storage.log->Sync(), absl::OkStatus());
  storage.log->Append({});
  EXPECT_EQ(storage.log->Sync(), absl::OkStatus());
  EXPECT_EQ(ReadFile(log), before);
}

TEST_F(NodeStorageTest, ALogOfManySegmentsAndLargeRecords) {
  std::vector<server::Record> records;
  for (uint64_t index = 1; index <= 20000; ++index) {
    const size_t bytes = index == 2000 ? size_t{3} << 20 : 500 + index % 700;
    records.push_back(EntryRecord(index, 1 + index / 1000, std::string(bytes, '7')));
  }
  Store(Open(), records);
  EXPECT_TRUE(std::filesystem::exists(dir_ + "/n1/log-0000000000000005"));
  EXPECT_EQ(ToComparableState(Open().recovered), StateAfterRecords(records));
}

TEST_F(NodeStorageTest, OneThatBeganAnewIsTheOtherIncarnationWithTermsOfItsOwn) {
  const raft::NewIncarnation new_incarnation{kSecond};
  Store(Open(), {HardStateRecord(7, "n1"), new_incarnation, HardStateRecord(2, "n2")});
  NodeStorage storage = Open();
  EXPECT_EQ(storage.incarnation, kSecond);
  EXPECT_EQ(storage.recovered.new_incarnation, new_incarnation);
  EXPECT_EQ(storage.recovered.hard_state.term, Term(2));
  EXPECT_EQ(storage.recovered.hard_state.voted_for.id, "n2");
}

// Each segment repeats the node's incarnation. That must not reset its vote.
TEST_F(NodeStorageTest, OneThatBeganAnewIsSoInEachSegment) {
  {
    const NodeStorage storage = Open();
    Store(storage, {HardStateRecord(7, "n1"), raft::NewIncarnation{kSecond},
                    HardStateRecord(2, "n2"), TermStartRecord(1, 1)});
    for (uint64_t i = 2; i < 20; ++i) {
      Store(storage, {EntryRecord(i, 1, std::string(1 << 20, '7'))});
    }
  }
  const NodeStorage storage = Open();
  EXPECT_EQ(storage.incarnation, kSecond);
  EXPECT_EQ(storage.recovered.hard_state.term, Term(2));
  EXPECT_EQ(storage.recovered.log.size(), 19u);
}

TEST_F(NodeStorageTest, DirectoriesThatAreMissingAreMade) {
  dir_ += "/a/b/c";
  Store(Open(), {EntryRecord(1, 1)});
  EXPECT_EQ(ToComparableState(Open().recovered), StateAfterRecords({EntryRecord(1, 1)}));
}

TEST_F(NodeStorageTest, NodesLiveBesideEachOtherWhateverTheyAreCalled) {
  const std::string ids[] = {"n1", "n2", ".", "..", "../n1", "%2E", "N 1", "\xc3\xa9", "a_b-c"};
  uint64_t number = 0;
  for (const std::string& id : ids) Store(Open(id), {MakeRegistrationRecord(++number)});
  number = 0;
  for (const std::string& id : ids) {
    EXPECT_EQ(ToComparableState(Open(id).recovered),
              StateAfterRecords({MakeRegistrationRecord(++number)}))
        << id;
  }
  EXPECT_TRUE(std::filesystem::exists(dir_ + "/a_b-c/identity"));
  EXPECT_TRUE(std::filesystem::exists(dir_ + "/%2E%2E%2Fn1/identity"));
  EXPECT_TRUE(absl::IsInvalidArgument(OpenError(dir_, OwnerOf(""))));
}

TEST_F(NodeStorageTest, TwoCannotHaveIt) {
  {
    const NodeStorage storage = Open();
    const absl::Status refused = OpenError(dir_);
    EXPECT_TRUE(absl::IsFailedPrecondition(refused)) << refused;
    EXPECT_FALSE(IsOtherClusterError(refused));
    EXPECT_TRUE(Says(refused, dir_ + "/n1 is in use by another process")) << refused;
    EXPECT_TRUE(Says(refused, "Stop that process")) << refused;
    Open("n2");
  }
  Open();
}

TEST_F(NodeStorageTest, AnotherProcessCannotHaveItEither) {
  const NodeStorage storage = Open();
  const pid_t child = fork();
  ASSERT_GE(child, 0);
  if (child == 0) _exit(absl::IsFailedPrecondition(OpenError(dir_)) ? 0 : 1);
  int status = -1;
  ASSERT_EQ(waitpid(child, &status, 0), child);
  EXPECT_TRUE(WIFEXITED(status) && WEXITSTATUS(status) == 0);
}

TEST_F(NodeStorageTest, TheMemoryOfAnotherNodeIsRefused) {
  Open("n1");
  std::filesystem::rename(dir_ + "/n1", dir_ + "/n2");
  const absl::Status refused = OpenError(dir_, OwnerOf("n2"));
  EXPECT_TRUE(absl::IsFailedPrecondition(refused)) << refused;
  EXPECT_FALSE(IsOtherClusterError(refused));
  EXPECT_TRUE(Says(refused, dir_ + "/n2 contains the data of node n1, and this is node n2"));
  EXPECT_TRUE(Says(refused, "Nothing is damaged: put the data of n2 back")) << refused;
}

TEST_F(NodeStorageTest, AnotherClusterIsRefusedAndToldApart) {
  Open("n1");
  const absl::Status refused = OpenError(dir_, {"n1", {"n1", "n2"}});
  EXPECT_TRUE(absl::IsFailedPrecondition(refused)) << refused;
  EXPECT_TRUE(IsOtherClusterError(refused));
  EXPECT_TRUE(Says(refused, "started in a cluster of n1, n2, n3")) << refused;
}

TEST_F(NodeStorageTest, ADirectoryThatCannotBeMadeIsNamed) {
  WriteFile(dir_ + "/file", "");
  const absl::Status below_file = OpenError(dir_ + "/file");
  EXPECT_TRUE(Says(below_file, dir_ + "/file/n1: Not a directory")) << below_file;
  EXPECT_TRUE(Says(below_file, "choose another directory")) << below_file;

  WriteFile(dir_ + "/n1", "");
  const absl::Status is_file = OpenError(dir_);
  EXPECT_TRUE(Says(is_file, dir_ + "/n1/lock: Not a directory")) << is_file;

  const absl::Status in_proc = OpenError("/proc/tidemark");
  EXPECT_TRUE(Says(in_proc, "cannot make directory /proc/tidemark")) << in_proc;
}

// Otherwise the node would stop when it takes its first snapshot.
TEST_F(NodeStorageTest, ADirectoryWithoutPermissionForNewFilesIsRefused) {
  SimulatedNode node;
  ASSERT_TRUE(node.Open().ok());
  node.files.FailNext();
  const absl::Status refused = node.Open().status();
  EXPECT_TRUE(Says(refused, "data/n1/identity.new")) << refused;
  ASSERT_TRUE(node.Open().ok());
  EXPECT_FALSE(node.files.Exists("data/n1/identity.new"));
}

TEST_F(NodeStorageTest, TheFormatBeforeThisOneIsNamed) {
  std::filesystem::create_directories(dir_ + "/n1");
  WriteFile(dir_ + "/n1/log", "TIDEMARK");
  const absl::Status refused = OpenError(dir_);
  EXPECT_TRUE(absl::IsFailedPrecondition(refused)) << refused;
  EXPECT_TRUE(Says(refused, "format 1")) << refused;
}

TEST(MemoryStorageTest, ForgetsEverythingButWhoItIs) {
  const NodeStorage storage = NewMemoryStorage(kSecond);
  EXPECT_EQ(storage.incarnation, kSecond);
  EXPECT_TRUE(storage.is_new);
  storage.log->Append({EntryRecord(1, 1)});
  EXPECT_EQ(storage.log->Sync(), absl::OkStatus());
  EXPECT_EQ(storage.log->free_space(), std::numeric_limits<uint64_t>::max());
  EXPECT_FALSE(*storage.log->PreallocateStep());
  EXPECT_EQ(ToComparableState(storage.recovered), StateAfterRecords({}));
  EXPECT_NE(storage.snapshots, nullptr);
}

}  // namespace
}  // namespace tidemark::storage
