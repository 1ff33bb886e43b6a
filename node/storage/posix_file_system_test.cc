// Tests what the operating system's file system refuses, and what it detects.
#include <fcntl.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/types.h>
#include <unistd.h>

#include <cerrno>
#include <cstdint>
#include <filesystem>
#include <memory>
#include <string>
#include <thread>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "common/testing/await.h"
#include "gtest/gtest.h"
#include "node/storage/files/file_system.h"
#include "node/storage/files/system_error.h"
#include "node/storage/node_storage.h"
#include "node/storage/testing/storage_testing.h"
#include "node/storage/wal/segment.h"

namespace tidemark::storage {
namespace {

namespace fs = std::filesystem;

class PosixFiles : public testing::Test {
 protected:
  absl::StatusOr<NodeStorage> OpenNode() {
    return OpenNodeStorage(files_, dir_, {"n1", {"n1"}}, Incarnation(7), {.segment_bytes = 65'536});
  }
  std::string PathOf(const std::string& name) const { return dir_ + "/n1/" + name; }
  // Creates a node whose directory contains all kinds of files.
  void MakeNode() {
    absl::StatusOr<NodeStorage> node = OpenNode();
    ASSERT_TRUE(node.ok()) << node.status();
    node->log->Append({EntryRecord(1, 1), EntryRecord(2, 1)});
    ASSERT_EQ(node->log->Sync(), absl::OkStatus());
    while (*node->log->PreallocateStep()) continue;
    const raft::LogPosition at{Term(1), Index(1)};
    ASSERT_EQ(TakeSnapshot(node->snapshots.get(), at), absl::OkStatus());
  }

  FileSystem* const files_ = PosixFileSystem();
  const std::string dir_ = FreshDirectory();
};

TEST_F(PosixFiles, LargeBatchesAreReadBackFromAllocatedSegments) {
  absl::StatusOr<NodeStorage> node = OpenNode();
  ASSERT_TRUE(node.ok()) << node.status();
  for (uint64_t index = 1; index <= 10; ++index) {
    node->log->Append({EntryRecord(index, 1, std::string(20'000, '7'))});
    ASSERT_EQ(node->log->Sync(), absl::OkStatus());
    while (*node->log->PreallocateStep()) continue;
  }
  struct stat spare = {};
  ASSERT_EQ(stat(PathOf("spare").c_str(), &spare), 0);
  EXPECT_EQ(spare.st_size, 65'536);
  node = absl::CancelledError();
  node = OpenNode();
  ASSERT_TRUE(node.ok()) << node.status();
  EXPECT_EQ(node->recovered.log.size(), 10u);
  EXPECT_EQ(node->notices, std::vector<std::string>());
}

// Otherwise another program could fill the disk during a pause.
TEST_F(PosixFiles, TheSpareHasAllItsDiskSpaceBeforeAnyPause) {
  constexpr off_t kBytes = off_t{4} << 20;
  for (const char* const origin : {"a new spare", "a sparse copy of a spare"}) {
    absl::StatusOr<NodeStorage> node =
        OpenNodeStorage(files_, dir_, {"n1", {"n1"}}, Incarnation(7), {.segment_bytes = kBytes});
    ASSERT_TRUE(node.ok()) << node.status();
    while (!node->log->can_pause_preallocation() && *node->log->PreallocateStep()) continue;
    struct stat spare = {};
    ASSERT_EQ(stat(PathOf("spare").c_str(), &spare), 0);
    EXPECT_GE(spare.st_blocks * S_BLKSIZE, kBytes) << origin;
    fs::resize_file(PathOf("spare"), 0);
    fs::resize_file(PathOf("spare"), kBytes);
  }
}

TEST_F(PosixFiles, ALargeRemovedFileIsShrunkUnlessOthersCanReadIt) {
  constexpr off_t kBytes = off_t{40} << 20;
  // Returns another descriptor of the file. One with O_PATH cannot read, so it does not count.
  const auto close_large_file = [&](const std::string& name, int flags, bool removes) {
    const std::string path = dir_ + "/" + name;
    const std::unique_ptr<File> file = *files_->Open(path, FileSystem::OpenMode::kCreate);
    EXPECT_EQ(file->Truncate(kBytes), absl::OkStatus());
    const int other = open(path.c_str(), flags);
    if (removes) fs::remove(path);
    return other;
  };
  const auto size_of = [](int descriptor) {
    struct stat about = {};
    EXPECT_EQ(fstat(descriptor, &about), 0);
    return about.st_size;
  };
  ASSERT_EQ(files_->MakeDirectories(dir_), absl::OkStatus());
  const int named = close_large_file("named", O_PATH, /*removes=*/false);
  const int copied = close_large_file("copied", O_RDONLY, /*removes=*/true);
  const int unused = close_large_file("unused", O_PATH, /*removes=*/true);
  EXPECT_TRUE(net::Await([&] { return size_of(unused) == 0; }));
  EXPECT_EQ(size_of(named), kBytes);
  EXPECT_EQ(size_of(copied), kBytes);
  for (const int descriptor : {named, copied, unused}) close(descriptor);
}

// Several nodes may share a directory and be started at the same moment.
TEST_F(PosixFiles, DirectoriesAreMadeByManyAtOnce) {
  constexpr int kRounds = 200;
  for (int round = 0; round < kRounds; ++round) {
    const std::string shared = dir_ + "/" + std::to_string(round) + "/data";
    std::vector<std::thread> nodes;
    std::vector<absl::Status> made(4);
    for (size_t i = 0; i < made.size(); ++i) {
      nodes.emplace_back(
          [&, i] { made[i] = files_->MakeDirectories(shared + "/n" + std::to_string(i)); });
    }
    for (std::thread& node : nodes) node.join();
    for (const absl::Status& status : made) ASSERT_EQ(status, absl::OkStatus());
  }
}

// The data would go to the disk on which the link was.
TEST_F(PosixFiles, ALinkToAVolumeIsNotMovedAside) {
  fs::create_directories(dir_ + "/volume");
  fs::create_directory_symlink(dir_ + "/volume", dir_ + "/n1");
  const absl::Status refused = files_->Rename(dir_ + "/n1", dir_ + "/n1.former");
  EXPECT_TRUE(absl::IsFailedPrecondition(refused)) << refused;
  EXPECT_NE(refused.message().find("/n1 is a symbolic link"), std::string::npos) << refused;
  EXPECT_TRUE(fs::is_symlink(dir_ + "/n1"));
}

// Nothing in /proc can be synced, so a sync that is really asked for fails there.
TEST_F(PosixFiles, AreSyncedByTheSystem) {
  EXPECT_FALSE(files_->SyncDirectory("/proc").ok());
  const auto file = files_->Open("/proc/self/comm", FileSystem::OpenMode::kReadWrite);
  ASSERT_TRUE(file.ok()) << file.status();
  EXPECT_FALSE((*file)->SyncData().ok());
  EXPECT_FALSE((*file)->SyncAll().ok());
}

// They contain everything that clients have stored.
TEST_F(PosixFiles, AreForTheirOwnerAlone) {
  const mode_t mask = umask(0);
  const absl::Status made = files_->MakeDirectories(dir_ + "/data/n1");
  const absl::Status opened =
      files_->Open(dir_ + "/data/n1/file", FileSystem::OpenMode::kCreateNew).status();
  umask(mask);
  ASSERT_EQ(made, absl::OkStatus());
  ASSERT_EQ(opened, absl::OkStatus());
  for (const char* path : {"/data", "/data/n1", "/data/n1/file"}) {
    const fs::perms others = fs::perms::group_all | fs::perms::others_all;
    EXPECT_EQ(fs::status(dir_ + path).permissions() & others, fs::perms::none) << path;
  }
}

// A snapshot may be received again after a restart, and be shorter than the part that is there.
TEST_F(PosixFiles, AreEmptyWhenTheyAreCreatedAgain) {
  WriteFile(dir_ + "/file", "what was here before");
  const auto file = files_->Open(dir_ + "/file", FileSystem::OpenMode::kCreate);
  ASSERT_TRUE(file.ok()) << file.status();
  EXPECT_EQ(*(*file)->Size(), 0u);
}

// ResourceExhausted means a full disk only: the node then refuses writes until there is room. After
// any other error it stops.
TEST_F(PosixFiles, AreOnAFullDiskOnlyIfTheSystemSaysSo) {
  for (const int full : {ENOSPC, EDQUOT}) {
    const absl::Status status = SystemError(full, "write to", "file");
    EXPECT_TRUE(absl::IsResourceExhausted(status)) << status;
  }
  for (const int other : {EMFILE, ENFILE, ENOMEM, EFBIG, EIO, EROFS}) {
    const absl::Status status = SystemError(other, "write to", "file");
    EXPECT_FALSE(status.ok() || absl::IsResourceExhausted(status)) << status;
  }
}

// Opening a pipe for reading would block until somebody opens it for writing.
TEST_F(PosixFiles, ThatAreNoFilesAreRefused) {
  MakeNode();
  std::vector<std::string> names = *files_->List(dir_ + "/n1");
  ASSERT_EQ(names.size(), 6u);
  names.insert(names.end(), {"identity.new", "snapshot.taking", "snapshot.receiving"});
  for (const std::string& name : names) {
    for (const bool pipe : {true, false}) {
      SCOPED_TRACE(name + (pipe ? " is a pipe" : " is a directory"));
      const std::string path = PathOf(name);
      const bool there = fs::exists(path);
      if (there) fs::rename(path, dir_ + "/aside");
      if (pipe) {
        ASSERT_EQ(mkfifo(path.c_str(), 0600), 0);
      } else {
        ASSERT_EQ(mkdir(path.c_str(), 0700), 0);
      }
      const absl::StatusOr<NodeStorage> opened = OpenNode();
      // Files that are not needed are removed or created anew.
      const bool draft = !there;
      if (draft && opened.ok()) {
        EXPECT_TRUE(pipe);
      } else {
        ASSERT_FALSE(opened.ok());
        EXPECT_NE(std::string(opened.status().message()).find(path), std::string::npos)
            << opened.status();
      }
      fs::remove(path);
      if (there) fs::rename(dir_ + "/aside", path);
    }
  }
  EXPECT_TRUE(OpenNode().ok());
}

// Otherwise the node would start, and stop as soon as it needs the file.
TEST_F(PosixFiles, ThatAreLinksToNothingAreRefused) {
  MakeNode();
  for (const char* name : {"log-0000000000000001", "identity", "spare", "reserve"}) {
    const std::string path = PathOf(name);
    fs::rename(path, dir_ + "/aside");
    fs::create_symlink("/nowhere/file", path);
    const std::string refused(OpenNode().status().message());
    EXPECT_NE(refused.find(path), std::string::npos) << refused;
    EXPECT_NE(refused.find("a symbolic link that leads nowhere"), std::string::npos) << refused;
    fs::rename(dir_ + "/aside", path);
  }
}

// A damaged file system may claim any length. Otherwise the node would need as much memory.
TEST_F(PosixFiles, AreNotReadBehindTheEndOfTheirSegment) {
  constexpr int64_t kGiB = 1 << 30;
  const auto max_memory = [] {
    struct rusage usage = {};
    EXPECT_EQ(getrusage(RUSAGE_SELF, &usage), 0);
    return int64_t{usage.ru_maxrss} * 1024;
  };
  MakeNode();
  fs::resize_file(PathOf("log-0000000000000001"), kGiB);
  const int64_t before = max_memory();
  const absl::StatusOr<NodeStorage> opened = OpenNode();
  ASSERT_TRUE(opened.ok()) << opened.status();
  EXPECT_EQ(opened->recovered.log.size(), 2u);
  EXPECT_LT(max_memory(), before + kGiB / 2);
}

// `cp --sparse=always` and many backup programs store no zeros. A node that counted on this room
// would stop as soon as the disk is full.
TEST_F(PosixFiles, HaveRoomBehindTheirLogAfterACopyWithHoles) {
  MakeNode();
  const std::string path = PathOf(SegmentName(1));
  const auto has_hole = [&] {
    const int file = open(path.c_str(), O_RDONLY | O_CLOEXEC);
    const off_t hole = lseek(file, 0, SEEK_HOLE);
    close(file);
    return static_cast<uint64_t>(hole) < fs::file_size(path);
  };
  const std::string before = ReadFile(path);
  EXPECT_FALSE(has_hole());
  fs::resize_file(path, before.find_last_not_of('\0') + 1);
  fs::resize_file(path, before.size());
  ASSERT_TRUE(has_hole());
  ASSERT_EQ(OpenNode().status(), absl::OkStatus());
  EXPECT_FALSE(has_hole());
  EXPECT_EQ(ReadFile(path), before);
}

TEST_F(PosixFiles, LockTheirDirectoryToo) {
  const absl::StatusOr<NodeStorage> first = OpenNode();
  ASSERT_TRUE(first.ok()) << first.status();
  EXPECT_EQ(first->lock->CheckStillHeld(), absl::OkStatus());
  EXPECT_TRUE(IsInUseError(OpenNode().status()));
  ASSERT_EQ(files_->Remove(PathOf("lock")), absl::OkStatus());
  const absl::Status second = OpenNode().status();
  EXPECT_TRUE(IsInUseError(second)) << second;
}

TEST_F(PosixFiles, NoticeThatTheirLockIsGone) {
  absl::StatusOr<NodeStorage> node = OpenNode();
  ASSERT_TRUE(node.ok()) << node.status();
  ASSERT_EQ(files_->Remove(PathOf("lock")), absl::OkStatus());
  EXPECT_TRUE(absl::IsFailedPrecondition(node->lock->CheckStillHeld()))
      << node->lock->CheckStillHeld();
  WriteFile(PathOf("lock"), "");
  EXPECT_TRUE(absl::IsFailedPrecondition(node->lock->CheckStillHeld())) << "it is another file";
}

TEST_F(PosixFiles, NoticeThatTheirDirectoryIsAnother) {
  absl::StatusOr<NodeStorage> node = OpenNode();
  ASSERT_TRUE(node.ok()) << node.status();
  fs::rename(dir_ + "/n1", dir_ + "/moved");
  EXPECT_TRUE(absl::IsFailedPrecondition(node->lock->CheckStillHeld())) << "it has moved";
  fs::copy(dir_ + "/moved", dir_ + "/n1");
  EXPECT_TRUE(absl::IsFailedPrecondition(node->lock->CheckStillHeld())) << "it is a copy";
  EXPECT_TRUE(OpenNode().ok()) << "whose place that is now";
}

// Otherwise a stray file would look like a node's directory whose lock is held.
TEST_F(PosixFiles, HaveNothingInThem) {
  WriteFile(dir_ + "/stray", "");
  EXPECT_TRUE(files_->Exists(dir_ + "/stray"));
  EXPECT_FALSE(files_->Exists(dir_ + "/stray/lock"));
}

TEST_F(PosixFiles, AreSharedByThoseWhoLook) {
  const std::string lock = PathOf("lock");
  {
    const absl::StatusOr<NodeStorage> node = OpenNode();
    EXPECT_TRUE(IsInUseError(files_->LockShared(lock).status()));
    ASSERT_EQ(files_->Remove(lock), absl::OkStatus());
    EXPECT_TRUE(IsInUseError(files_->LockShared(lock).status())) << "its directory is locked";
  }
  const auto one = files_->LockShared(lock);
  const auto two = files_->LockShared(lock);
  EXPECT_TRUE(one.ok() && two.ok()) << one.status() << two.status();
  EXPECT_FALSE(fs::exists(lock)) << "who looks changes nothing";
  EXPECT_TRUE(IsInUseError(OpenNode().status()));
}

}  // namespace
}  // namespace tidemark::storage
