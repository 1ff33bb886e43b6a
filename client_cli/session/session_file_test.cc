#include "client_cli/session/session_file.h"

#include <fcntl.h>
#include <signal.h>
#include <sys/file.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include <atomic>
#include <filesystem>
#include <fstream>
#include <optional>
#include <string>
#include <string_view>
#include <thread>

#include "client/body.h"
#include "client/token.h"
#include "cluster/temp_dir.h"
#include "common/base/concat.h"
#include "common/testing/await.h"
#include "gtest/gtest.h"

namespace tidemark::cli {
namespace {

// A client that keeps its session in a file, and the file.
class Sharer {
 public:
  explicit Sharer(const std::string& path) : file_(path) {}

  void Load() { EXPECT_TRUE(file_.Load(&session_).ok()); }
  void Save() { EXPECT_TRUE(file_.Save(&session_).ok()); }
  void FailToSave() { EXPECT_FALSE(file_.Save(&session_).ok()); }
  // Takes in a reply that shows the state at `index`.
  void See(uint64_t index, std::string_view stamp = "5be1c09a") {
    const protocol::Reply reply = client::DecodeReply(
        Concat(R"({"type": "read_ok", "value": 1, "session": {"cluster": "9f3a1c20", "index": )",
               index, R"(, "term": 2, "stamp": ")", stamp, R"("}})"));
    const std::optional<client::SessionPosition> seen = session_.position();
    if (seen) session_.MergeValidated(seen->tokens);
    session_.UpdateFromReply(reply, seen ? std::optional(seen->tokens.back()) : std::nullopt);
  }
  // Takes in a reply of a cluster that was restored from the session's.
  void SeeRestored(uint64_t index) {
    protocol::Reply reply = client::DecodeReply(R"({"type": "read_ok", "value": 1})");
    reply.session = client::Token{7, (uint64_t{1} << 32) + index, 1, 0x22222222};
    session_.UpdateFromReply(reply, session_.position()->tokens.back(), /*accepts_restored=*/true);
  }
  // Resets the session, and continues from another one if there is a `token`.
  void Begin(std::string_view token) {
    Load();
    session_.Reset();
    Save();
    if (!token.empty()) session_.ContinueFrom(*client::ParseToken(token));
    Save();
  }
  std::string Token() const {
    return session_.position() ? client::ToText(*session_.position()) : "none";
  }
  // The session with which the next command begins.
  std::string Next() {
    Load();
    return Token();
  }

 private:
  SessionFile file_;
  client::SessionState session_;
};

// Both have seen index 10.
class SessionFileTest : public ::testing::Test {
 protected:
  void SetUp() override {
    a_.See(10);
    a_.Save();
    EXPECT_EQ(b_.Next(), "9f3a1c20:10:2:5be1c09a");
  }

  cluster::TempDir dir_ = *cluster::TempDir::Create();
  Sharer a_{dir_.path() + "/session"};
  Sharer b_{dir_.path() + "/session"};
};

TEST_F(SessionFileTest, TheNewestTokenWins) {
  a_.See(11);
  b_.See(12);
  b_.Save();
  a_.Save();
  EXPECT_EQ(b_.Next(), "9f3a1c20:12:2:5be1c09a");
  EXPECT_EQ(a_.Next(), "9f3a1c20:12:2:5be1c09a");
}

// The cluster was restored from a backup after `a` had written at index 40, and has gone on to 45.
// `b` has asked with a session that is older than the backup, so nothing was refused.
TEST_F(SessionFileTest, WhatWasLostIsNoticed) {
  a_.See(40);
  a_.Save();
  b_.See(45, "22222222");
  b_.Save();
  const std::string both = "2+9f3a1c20:40:2:5be1c09a+9f3a1c20:45:2:22222222";
  EXPECT_EQ(b_.Next(), both) << "a node refuses this, because 40 was lost";
  EXPECT_EQ(a_.Next(), both);
}

TEST_F(SessionFileTest, ATokenWithASmallerIndexIsKeptUntilItIsJudged) {
  a_.See(45, "22222222");
  a_.Save();
  b_.See(40);
  b_.Save();
  EXPECT_EQ(a_.Next(), "2+9f3a1c20:40:2:5be1c09a+9f3a1c20:45:2:22222222");
  a_.See(45, "22222222");
  a_.Save();
  EXPECT_EQ(b_.Next(), "9f3a1c20:45:2:22222222");
}

TEST_F(SessionFileTest, ATokenThatComesWhileOthersAreJudgedIsKept) {
  a_.See(20, "22222222");
  b_.See(11);
  a_.Save();
  b_.Save();
  a_.Load();
  a_.See(30, "33333333");
  b_.See(21, "22222222");
  b_.Save();
  a_.Save();
  EXPECT_EQ(b_.Next(), "2+9f3a1c20:21:2:22222222+9f3a1c20:30:2:33333333");
}

// Otherwise `a` would think that `b` has begun anew, and would give up its own write.
TEST_F(SessionFileTest, TheSessionGoesOnInARestoredCluster) {
  a_.SeeRestored(22);
  b_.SeeRestored(21);
  b_.Save();
  a_.Save();
  EXPECT_EQ(a_.Next(), "00000007:4294967318:1:22222222");
  EXPECT_EQ(b_.Next(), "00000007:4294967318:1:22222222");
}

TEST_F(SessionFileTest, AnIndexBeyondTheTokenIsKept) {
  std::ofstream(dir_.path() + "/session") << "9f3a1c20:10-15:2:5be1c09a\n";
  a_.See(11);
  a_.Save();
  EXPECT_EQ(b_.Next(), "9f3a1c20:11-15:2:5be1c09a");
}

// Whether a process waits for the lock of the file that is open as `fd`.
bool IsAwaited(int fd) {
  struct stat file = {};
  EXPECT_EQ(fstat(fd, &file), 0);
  std::ifstream locks("/proc/locks");
  for (std::string line; std::getline(locks, line);) {
    const bool waits = line.contains("->");
    if (waits && line.contains(Concat(":", file.st_ino, " "))) return true;
  }
  return false;
}

// The test plays two other clients. The first replaces the file while `a` waits for its lock, and
// the second has locked the new file by the time that `a` gets the lock of the old one.
TEST_F(SessionFileTest, TheLockOfAFileThatWasReplacedDoesNotCount) {
  const std::string path = dir_.path() + "/session";
  const auto lock = [&path] {
    const int fd = open(path.c_str(), O_RDWR | O_CLOEXEC);
    EXPECT_EQ(flock(fd, LOCK_EX), 0);
    return fd;
  };
  const auto replace = [&path](std::string_view token) {
    std::ofstream(path + ".new") << token << "\n";
    std::filesystem::rename(path + ".new", path);
  };
  const int first = lock();
  a_.See(40, "44444444");
  std::atomic<bool> saved = false;
  std::thread saver([&] {
    a_.Save();
    saved = true;
  });
  EXPECT_TRUE(net::Await([&] { return IsAwaited(first); }));
  replace("9f3a1c20:11:2:5be1c09a");
  const int second = lock();
  close(first);
  EXPECT_TRUE(net::Await([&] { return saved || IsAwaited(second); }));
  replace("9f3a1c20:12:2:5be1c09a");
  close(second);
  saver.join();
  EXPECT_EQ(b_.Next(), "2+9f3a1c20:12:2:5be1c09a+9f3a1c20:40:2:44444444");
}

TEST_F(SessionFileTest, WhatCannotBeWrittenIsNotForgotten) {
  signal(SIGXFSZ, SIG_IGN);
  rlimit before = {};
  ASSERT_EQ(getrlimit(RLIMIT_FSIZE, &before), 0);
  rlimit none = before;
  none.rlim_cur = 0;
  a_.See(11);
  ASSERT_EQ(setrlimit(RLIMIT_FSIZE, &none), 0);
  a_.FailToSave();
  ASSERT_EQ(setrlimit(RLIMIT_FSIZE, &before), 0);
  EXPECT_EQ(a_.Next(), "9f3a1c20:11:2:5be1c09a");
  a_.Save();
  EXPECT_EQ(b_.Next(), "9f3a1c20:11:2:5be1c09a");
}

TEST_F(SessionFileTest, ADeletedFileEndsNoSession) {
  ASSERT_EQ(unlink(Concat(dir_.path(), "/session").c_str()), 0);
  EXPECT_EQ(a_.Next(), "9f3a1c20:10:2:5be1c09a");
  a_.Save();
  EXPECT_EQ(b_.Next(), "9f3a1c20:10:2:5be1c09a");
}

TEST_F(SessionFileTest, AFileThatIsDeletedDuringACommandEndsNoSession) {
  a_.See(11);
  ASSERT_EQ(unlink(Concat(dir_.path(), "/session").c_str()), 0);
  a_.Save();
  EXPECT_EQ(b_.Next(), "9f3a1c20:11:2:5be1c09a");
  EXPECT_EQ(a_.Next(), "9f3a1c20:11:2:5be1c09a");
}

TEST_F(SessionFileTest, ASymbolicLinkStaysOne) {
  const std::string link = dir_.path() + "/link";
  ASSERT_EQ(symlink("session", link.c_str()), 0);
  Sharer c(link);
  EXPECT_EQ(c.Next(), "9f3a1c20:10:2:5be1c09a");
  c.See(11);
  c.Save();
  EXPECT_EQ(a_.Next(), "9f3a1c20:11:2:5be1c09a");
}

// `--session-file /dev/null` turns off the file that the environment names.
TEST_F(SessionFileTest, ADeviceKeepsNothingAndStaysOne) {
  const std::string null = dir_.path() + "/null";
  // Root could lose the machine's own device here if this did not work.
  if (mknod(null.c_str(), S_IFCHR | 0600, makedev(1, 3)) != 0) {
    ASSERT_EQ(symlink("/dev/null", null.c_str()), 0);
  }
  Sharer c(null);
  c.See(11);
  c.Save();
  EXPECT_EQ(Sharer(null).Next(), "none");
  EXPECT_TRUE(std::filesystem::is_character_file(null));
}

TEST_F(SessionFileTest, ATextThatBeginsWithAnEmptyLineIsNoSession) {
  const std::string notes = dir_.path() + "/notes";
  std::ofstream(notes) << "\nprecious\n";
  Sharer c(notes);
  c.See(11);
  c.FailToSave();
  EXPECT_EQ(std::filesystem::file_size(notes), 10u);
}

TEST_F(SessionFileTest, APipeIsRefused) {
  const std::string pipe = dir_.path() + "/pipe";
  ASSERT_EQ(mkfifo(pipe.c_str(), 0600), 0);
  client::SessionState session;
  EXPECT_TRUE(absl::IsInvalidArgument(SessionFile(pipe).Load(&session)));
}

TEST_F(SessionFileTest, ASessionThatBeginsAnewDoesSoForAll) {
  a_.Begin("");
  EXPECT_EQ(b_.Next(), "none");
  b_.Save();
  EXPECT_EQ(a_.Next(), "none");
}

// The cluster was restored from a backup and has not reached the old index again.
TEST_F(SessionFileTest, ANewSessionMayHaveASmallerIndex) {
  a_.Begin("9f3a1c20:7:3:00c0ffee");
  EXPECT_EQ(b_.Next(), "9f3a1c20:7:3:00c0ffee");
  b_.Save();
  EXPECT_EQ(a_.Next(), "9f3a1c20:7:3:00c0ffee");
}

TEST_F(SessionFileTest, ANewSessionMayBeOfAnotherCluster) {
  a_.Begin("00000001:3:1:00c0ffee");
  EXPECT_EQ(b_.Next(), "00000001:3:1:00c0ffee");
  a_.Begin("9f3a1c20:7:3:00c0ffee");
  EXPECT_EQ(b_.Next(), "9f3a1c20:7:3:00c0ffee");
}

TEST_F(SessionFileTest, ACommandThatWasUnderWayDoesNotUndoThat) {
  b_.See(11);
  a_.Begin("");
  b_.Save();
  EXPECT_EQ(a_.Next(), "none");
  EXPECT_EQ(b_.Next(), "none");
}

}  // namespace
}  // namespace tidemark::cli
