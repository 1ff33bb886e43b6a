#include "common/text/atomic_file.h"

#include <fcntl.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <sys/xattr.h>
#include <unistd.h>

#include <cerrno>
#include <cstdio>
#include <filesystem>
#include <functional>
#include <string>
#include <thread>
#include <utility>

#include "common/base/concat.h"
#include "common/text/streams.h"
#include "common/text/whole_file.h"
#include "gtest/gtest.h"

namespace {

std::function<bool(int fd)> on_fsync;  // returns whether the sync succeeds; may be null

}  // namespace

extern "C" int fsync(int fd) {
  if (on_fsync == nullptr || on_fsync(fd)) return static_cast<int>(syscall(SYS_fsync, fd));
  errno = EIO;
  return -1;
}

namespace tidemark {
namespace {

namespace fs = std::filesystem;

class AtomicFileTest : public testing::Test {
 protected:
  AtomicFileTest() : dir_(testing::TempDir() + "/atomicXXXXXX") {
    dir_ = fs::canonical(mkdtemp(dir_.data()));
    file_ = dir_ + "/file";
  }
  ~AtomicFileTest() override {
    on_fsync = nullptr;
    fs::remove_all(dir_);
  }

  static void Put(const std::string& path, std::string_view text) {
    EXPECT_EQ(WriteFileAtomically(path, text), absl::OkStatus());
  }
  std::string Text() const { return ReadWholeFile(file_).value_or("missing"); }
  std::string Rights() const {
    struct stat about = {};
    stat(file_.c_str(), &about);
    const mode_t mode = about.st_mode;
    return Concat(about.st_uid, ":", about.st_gid, " ", mode >> 6 & 7, mode >> 3 & 7, mode & 7);
  }
  static bool SucceedsInChild(const std::function<bool()>& work) {
    std::fflush(stdout);
    const pid_t child = fork();
    if (child == 0) _exit(work() ? 0 : 1);
    int status = 1;
    return waitpid(child, &status, 0) == child && status == 0;
  }

  std::string dir_;
  std::string file_;
};

TEST_F(AtomicFileTest, SyncsTheTextBeforeItsNameAndTheTargetsDirectoryAfterwards) {
  Put(file_, "old");
  fs::create_directory(dir_ + "/links");
  fs::create_symlink("../file", dir_ + "/links/link");
  std::string syncs;
  on_fsync = [&](int fd) {
    const fs::path synced = fs::read_symlink(Concat("/proc/self/fd/", fd));
    ConcatTo(&syncs, fs::is_directory(synced) ? synced.string() : "text", " ", Text(), ";");
    return true;
  };
  Put(dir_ + "/links/link", "new");
  EXPECT_EQ(syncs, Concat("text old;", dir_, " new;"));
}

TEST_F(AtomicFileTest, AFailedSyncLeavesOnlyTheOldFile) {
  Put(file_, "old");
  on_fsync = [](int) { return false; };
  EXPECT_FALSE(WriteFileAtomically(file_, "new").ok());
  EXPECT_EQ(Text(), "old");
  EXPECT_EQ(std::distance(fs::directory_iterator(dir_), {}), 1);
}

TEST_F(AtomicFileTest, KeepsLinksWithoutATarget) {
  fs::create_symlink("second", dir_ + "/first");
  fs::create_symlink("file", dir_ + "/second");
  Put(dir_ + "/first", "new");
  EXPECT_EQ(Text(), "new");
  fs::create_symlink("loop", dir_ + "/loop");
  EXPECT_FALSE(WriteFileAtomically(dir_ + "/loop", "new").ok());
  for (const char* link : {"/first", "/second", "/loop"}) EXPECT_TRUE(fs::is_symlink(dir_ + link));
}

TEST_F(AtomicFileTest, TakesTheLongestName) {
  file_ = Concat(dir_, "/", std::string(255, 'x'));
  Put(file_, "new");
  EXPECT_EQ(Text(), "new");
}

TEST_F(AtomicFileTest, KeepsOwnerAndGroupOrGivesAnotherGroupNoMoreThanEverybody) {
  Put(file_, "old");
  if (chown(file_.c_str(), 4711, 4712) != 0) GTEST_SKIP() << "needs root";
  chmod(file_.c_str(), 0664);
  Put(file_, "new");
  EXPECT_EQ(Rights(), "4711:4712 664");
  chmod(dir_.c_str(), 0777);
  const auto write_as = [this](uid_t user, gid_t group) {
    return SucceedsInChild([&] {
      return chdir(dir_.c_str()) == 0 && setgid(group) == 0 && setuid(user) == 0 &&
             WriteFileAtomically("file", "newer").ok();
    });
  };
  EXPECT_TRUE(write_as(4713, 4712));
  EXPECT_EQ(Rights(), "4713:4712 664");
  EXPECT_TRUE(write_as(4713, 4714));
  EXPECT_EQ(Rights(), "4713:4714 644");
}

TEST_F(AtomicFileTest, KeepsAnAccessControlList) {
  using namespace std::string_view_literals;
  constexpr char kName[] = "system.posix_acl_access";
  // user::rw- user:0:r-- group::--- mask::r-- other::---
  constexpr std::string_view kList =
      "\2\0\0\0\1\0\6\0\377\377\377\377\2\0\4\0\0\0\0\0\4\0\0\0\377\377\377\377"
      "\20\0\4\0\377\377\377\377\40\0\0\0\377\377\377\377"sv;
  Put(file_, "old");
  if (setxattr(file_.c_str(), kName, kList.data(), kList.size(), 0) != 0) {
    GTEST_SKIP() << "this file system has none";
  }
  Put(file_, "new");
  std::string kept(kList.size(), '?');
  getxattr(file_.c_str(), kName, kept.data(), kept.size());
  EXPECT_EQ(kept, kList);
}

TEST_F(AtomicFileTest, AppendsToAStreamUnderEachOfItsNames) {
  Put(file_, "old;");
  fs::create_symlink("/dev/stdout", dir_ + "/link");
  EXPECT_TRUE(SucceedsInChild([this] {
    dup2(open(file_.c_str(), O_WRONLY | O_APPEND), STDOUT_FILENO);
    bool ok = chdir(dir_.c_str()) == 0;
    for (const char* name : {"-", "/dev/stdout", "/dev/fd/1", "/proc/self/fd/1", "link"}) {
      ok = ok && WriteFileAtomically(name, Concat(name, ";")).ok();
    }
    return ok;
  }));
  EXPECT_EQ(Text(), "old;-;/dev/stdout;/dev/fd/1;/proc/self/fd/1;link;");
}

TEST_F(AtomicFileTest, WaitsForANonBlockingSocket) {
  int ends[2];
  ASSERT_EQ(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, ends), 0);
  const std::string text(size_t{4} << 20, 'x');
  std::thread writer([&] {
    Put(Concat("/dev/fd/", ends[0]), text);
    close(ends[0]);
  });
  const int input = dup(STDIN_FILENO);
  dup2(ends[1], STDIN_FILENO);
  EXPECT_TRUE(ReadWholeFile("-").value_or("") == text);
  dup2(input, STDIN_FILENO);
  close(input);
  close(ends[1]);
  writer.join();
}

TEST_F(AtomicFileTest, DoesNotWriteToADescriptorOfTheProgramItself) {
  Put(file_, "log");
  const int own = open(file_.c_str(), O_WRONLY | O_CLOEXEC);
  EXPECT_FALSE(WriteFileAtomically(Concat("/dev/fd/", own), "new").ok());
  close(own);
  EXPECT_EQ(Text(), "log");
}

TEST_F(AtomicFileTest, AReservedStdoutGetsNothingThatIsPrinted) {
  EXPECT_TRUE(SucceedsInChild([this] {
    dup2(open(file_.c_str(), O_WRONLY | O_CREAT, 0600), STDOUT_FILENO);
    dup2(open((dir_ + "/errors").c_str(), O_WRONLY | O_CREAT, 0600), STDERR_FILENO);
    ReserveStdoutFor("/dev/stdout");
    std::puts("printed");
    return WriteFileAtomically("/dev/stdout", "output").ok();
  }));
  EXPECT_EQ(Text(), "output");
  EXPECT_EQ(ReadWholeFile(dir_ + "/errors").value_or(""), "printed\n");
}

}  // namespace
}  // namespace tidemark
