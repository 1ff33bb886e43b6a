#include "node/stdio/message_id_tracker.h"

#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include <csignal>
#include <cstdlib>
#include <filesystem>
#include <memory>
#include <string>

#include "gtest/gtest.h"

namespace tidemark::stdio {
namespace {

class SeenIdsTest : public ::testing::Test {
 protected:
  SeenIdsTest() {
    std::string name = ::testing::TempDir() + "/seenXXXXXX";
    EXPECT_NE(mkdtemp(name.data()), nullptr);
    directory_ = name;
  }
  ~SeenIdsTest() override { std::filesystem::remove_all(directory_); }

  // Simulates a start of the node's process.
  std::unique_ptr<MessageIdTracker> Start() {
    auto opened = MessageIdTracker::Open(directory_ + "/n1.ids");
    EXPECT_TRUE(opened.ok()) << opened.status();
    return *std::move(opened);
  }

  std::string directory_;
};

// Otherwise the first id would end the process with SIGBUS if the disk is full.
TEST_F(SeenIdsTest, TheirFileHasItsPlaceOnTheDisk) {
  const auto node = Start();
  struct stat file = {};
  ASSERT_EQ(stat((directory_ + "/n1.ids").c_str(), &file), 0);
  EXPECT_GT(file.st_blocks, 0);
}

TEST_F(SeenIdsTest, ARestartBelongsToItsTest) {
  auto node = Start();
  EXPECT_EQ(node->OnInit(1, 3), 1u);
  node->RecordId(700);
  node->RecordId(650);  // messages may overtake each other
  node = Start();
  EXPECT_EQ(node->OnInit(701, 3), 1u);
  node = Start();
  EXPECT_EQ(node->OnInit(702, 3), 1u) << "read no more than its init";
}

TEST_F(SeenIdsTest, TheNextTestCountsAnew) {
  auto node = Start();
  EXPECT_EQ(node->OnInit(2, 3), 1u);
  node->RecordId(700);
  node = Start();
  EXPECT_EQ(node->OnInit(2, 3), 2u);
  // The ids of the previous test must not affect restarts in this one.
  node->RecordId(90);
  node = Start();
  EXPECT_EQ(node->OnInit(120, 3), 2u);
}

TEST_F(SeenIdsTest, ATestThatEndedEarlyHadReadNextToNothing) {
  auto node = Start();
  EXPECT_EQ(node->OnInit(0, 3), 1u);
  node = Start();
  EXPECT_EQ(node->OnInit(5, 3), 2u) << "below 2 x nodes";
  node = Start();
  EXPECT_EQ(node->OnInit(6, 3), 2u);
}

TEST_F(SeenIdsTest, AnInitThatIsNotBeyondWhatWasReadIsAnotherTests) {
  auto node = Start();
  EXPECT_EQ(node->OnInit(1, 3), 1u);
  node->RecordId(50);
  node = Start();
  EXPECT_EQ(node->OnInit(50, 3), 2u);
  node = Start();
  EXPECT_EQ(node->OnInit(51, 3), 2u);
  node = Start();
  EXPECT_EQ(node->OnInit(51, 3), 3u) << "the init itself was read, too";
}

TEST_F(SeenIdsTest, SurviveAKill) {
  const pid_t child = fork();
  ASSERT_GE(child, 0);
  if (child == 0) {
    auto node = Start();
    (void)node->OnInit(1, 3);
    node->RecordId(4711);
    (void)kill(getpid(), SIGKILL);
  }
  int status = 0;
  ASSERT_EQ(waitpid(child, &status, 0), child);
  ASSERT_TRUE(WIFSIGNALED(status));
  EXPECT_EQ(Start()->OnInit(4712, 3), 1u);
  EXPECT_EQ(Start()->OnInit(4700, 3), 2u);
}

TEST_F(SeenIdsTest, AFileThatCannotBeMadeIsAnError) {
  EXPECT_FALSE(MessageIdTracker::Open(directory_ + "/missing/n1.ids").ok());
}

}  // namespace
}  // namespace tidemark::stdio
