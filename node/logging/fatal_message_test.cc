// Tests how a process with a log ends: lines that wait are written before the last message, but the
// process does not wait for the reader forever.
#include "common/base/fatal_message.h"

#include <fcntl.h>
#include <sys/wait.h>
#include <unistd.h>

#include <array>
#include <csignal>
#include <string>

#include "common/base/assert.h"
#include "gtest/gtest.h"
#include "node/logging/log.h"

namespace tidemark::logging {
namespace {

// Returns what a child process writes that logs a line and then fails an assertion.
std::string FatalMessage(int stderr_fd, int read_end) {
  const pid_t child = fork();
  if (child == 0) {
    dup2(stderr_fd, STDERR_FILENO);
    Log log(STDERR_FILENO, {});
    log.Emit(Time(), {Level::kInfo, "what led to it"});
    TM_ASSERT(1 == 2);
  }
  int status = 0;
  EXPECT_EQ(waitpid(child, &status, 0), child);
  EXPECT_TRUE(WIFSIGNALED(status) && WTERMSIG(status) == SIGABRT) << status;
  std::array<char, 65536> text{};
  const ssize_t got = read(read_end, text.data(), text.size());
  return {text.data(), got > 0 ? static_cast<size_t>(got) : 0};
}

class FatalMessageTest : public testing::Test {
 protected:
  FatalMessageTest() { EXPECT_EQ(pipe2(fds_.data(), O_CLOEXEC), 0); }
  ~FatalMessageTest() override {
    close(fds_[0]);
    close(fds_[1]);
  }
  std::array<int, 2> fds_{};
};

TEST_F(FatalMessageTest, StandBehindWhatWasLogged) {
  const std::string output = FatalMessage(fds_[1], fds_[0]);
  const size_t logged = output.find("what led to it");
  const size_t last = output.find("assertion failed: 1 == 2");
  ASSERT_NE(logged, std::string::npos) << output;
  ASSERT_NE(last, std::string::npos) << output;
  EXPECT_LT(logged, last) << output;
}

TEST_F(FatalMessageTest, AreNotWaitedForForEver) {
  const int bytes = fcntl(fds_[1], F_SETPIPE_SZ, 4096);
  const std::string full(static_cast<size_t>(bytes), '.');
  ASSERT_EQ(write(fds_[1], full.data(), full.size()), bytes);
  EXPECT_EQ(FatalMessage(fds_[1], fds_[0]), full);
}

}  // namespace
}  // namespace tidemark::logging
