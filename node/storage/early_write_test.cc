// Tests errors of sync_file_range, with which a node starts to write a file before it syncs it.
#include <fcntl.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <cerrno>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "common/base/assert.h"
#include "common/base/random.h"
#include "gtest/gtest.h"
#include "node/storage/files/file_system.h"
#include "node/storage/node_storage.h"
#include "node/storage/testing/storage_testing.h"

namespace {

thread_local int next_early_write_error = 0;

}  // namespace

// Fails as ext4 does: the pages are discarded, and no later sync of the system reports that. The
// range then has other bytes than were written to it.
extern "C" int sync_file_range(int fd, off64_t offset, off64_t count, unsigned flags) {
  const int error = std::exchange(next_early_write_error, 0);
  if (error == 0) return static_cast<int>(syscall(SYS_sync_file_range, fd, offset, count, flags));
  const std::string former(static_cast<size_t>(count), 'x');
  TM_ASSERT(pwrite(fd, former.data(), former.size(), offset) == count);
  errno = error;
  return -1;
}

namespace tidemark::storage {
namespace {

class EarlyWriteTest : public testing::Test {
 protected:
  static constexpr uint64_t kSegmentSize = uint64_t{1} << 20;

  void TearDown() override { EXPECT_EQ(std::exchange(next_early_write_error, 0), 0); }

  std::unique_ptr<File> NewFile() {
    return *PosixFileSystem()->Open(dir_ + "/file", FileSystem::OpenMode::kCreate);
  }
  static void FailToStartWriting(File* file, int error) {
    next_early_write_error = error;
    file->StartWriteback(0, 4096);
  }
  absl::StatusOr<NodeStorage> OpenNode() {
    return OpenNodeStorage(PosixFileSystem(), dir_, {"n1", {"n1"}}, Incarnation(7),
                           {.segment_bytes = kSegmentSize});
  }
  // Returns when the spare is complete, the disk is full, or the log has failed.
  static absl::Status MakeAllSpace(LogStore* log) {
    absl::StatusOr<bool> more = true;
    while (more.ok() && *more) more = log->PreallocateStep();
    return more.status();
  }

  const std::string dir_ = FreshDirectory();
};

TEST_F(EarlyWriteTest, TheNextSyncReturnsTheErrorOnce) {
  for (const auto sync : {&File::SyncData, &File::SyncAll}) {
    for (const int error : {EIO, ENOMEM, EROFS, ENOSPC, EDQUOT}) {
      const std::unique_ptr<File> file = NewFile();
      FailToStartWriting(file.get(), error);
      file->StartWriteback(4096, 4096);
      const absl::Status synced = (*file.*sync)();
      EXPECT_NE(synced.message().find(file->path()), std::string::npos) << error;
      EXPECT_EQ(absl::IsResourceExhausted(synced), error == ENOSPC || error == EDQUOT) << synced;
      EXPECT_EQ((*file.*sync)(), absl::OkStatus());
    }
  }
}

TEST_F(EarlyWriteTest, AnUnsupportedForbiddenOrInterruptedCallIsNoError) {
  const std::unique_ptr<File> file = NewFile();
  for (const int error : {ENOSYS, EOPNOTSUPP, EINVAL, ESPIPE, EPERM, EACCES, EINTR}) {
    FailToStartWriting(file.get(), error);
    EXPECT_EQ(file->SyncData(), absl::OkStatus());
  }
}

TEST_F(EarlyWriteTest, AFullDiskDoesNotHideABrokenDisk) {
  for (const auto& [first, second] : {std::pair(ENOSPC, EIO), std::pair(EIO, ENOSPC)}) {
    const std::unique_ptr<File> file = NewFile();
    FailToStartWriting(file.get(), first);
    FailToStartWriting(file.get(), second);
    const absl::Status synced = file->SyncData();
    EXPECT_FALSE(synced.ok() || absl::IsResourceExhausted(synced)) << synced;
  }
}

TEST_F(EarlyWriteTest, ASnapshotThatHasLostPagesIsNotInstalled) {
  Random random(1);
  std::string incompressible(size_t{1} << 20, '\0');
  for (char& byte : incompressible) byte = static_cast<char>(random.Next());
  for (const int error : {ENOSPC, EIO}) {
    absl::StatusOr<NodeStorage> node = OpenNode();
    ASSERT_TRUE(node.ok()) << node.status();
    raft::Snapshot snapshot;
    snapshot.last_included = {Term(1), Index(1)};
    snapshot.configuration = {ClusterId(0xc1), {Member{"n1", Incarnation(7)}}};
    ASSERT_EQ(node->snapshots->BeginSnapshot(snapshot), absl::OkStatus());
    next_early_write_error = error;
    absl::Status taken = node->snapshots->AppendState(incompressible);
    if (taken.ok()) taken = node->snapshots->FinishSnapshot().status();
    EXPECT_FALSE(taken.ok());
    EXPECT_EQ(absl::IsResourceExhausted(taken), error == ENOSPC) << taken;
  }
  EXPECT_EQ(OpenNode().status(), absl::OkStatus());
}

TEST_F(EarlyWriteTest, TheLogFailsIfABrokenDiskHasLostZerosOfTheSpare) {
  absl::StatusOr<NodeStorage> node = OpenNode();
  ASSERT_TRUE(node.ok()) << node.status();
  next_early_write_error = EIO;
  EXPECT_FALSE(MakeAllSpace(node->log.get()).ok());
}

// Otherwise the records of a recycled segment would stay in the next segment.
TEST_F(EarlyWriteTest, ZerosWhoseSyncFailedOnAFullDiskAreWrittenAgain) {
  absl::StatusOr<NodeStorage> node = OpenNode();
  ASSERT_TRUE(node.ok()) << node.status();
  next_early_write_error = ENOSPC;
  ASSERT_EQ(MakeAllSpace(node->log.get()), absl::OkStatus());
  ASSERT_TRUE(node->log->is_disk_full());
  ASSERT_EQ(MakeAllSpace(node->log.get()), absl::OkStatus());
  EXPECT_FALSE(node->log->is_disk_full());
  const std::string spare = ReadFile(dir_ + "/n1/spare");
  EXPECT_EQ(spare.size(), kSegmentSize);
  EXPECT_EQ(spare.find_first_not_of('\0'), std::string::npos);
}

}  // namespace
}  // namespace tidemark::storage
