#include "cluster/temp_dir.h"

#include <signal.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <optional>
#include <string>
#include <utility>

#include "gtest/gtest.h"

namespace tidemark::cluster {
namespace {

namespace fs = std::filesystem;

// Returns the path of a directory whose owner was killed before it could remove it.
std::string LeftByTheKilled() {
  int reported[2];
  EXPECT_EQ(pipe(reported), 0);
  const pid_t pid = fork();
  if (pid == 0) {
    TempDir dir = *TempDir::Create();
    std::ofstream(dir.path() + "/file") << "x";
    [[maybe_unused]] const ssize_t wrote = write(reported[1], dir.path().data(), dir.path().size());
    raise(SIGKILL);
  }
  waitpid(pid, nullptr, 0);
  std::string path(4096, '\0');
  const ssize_t got = read(reported[0], path.data(), path.size());
  path.resize(got > 0 ? static_cast<size_t>(got) : 0);
  close(reported[0]);
  close(reported[1]);
  return path;
}

TEST(TempDir, IsGoneAtTheEnd) {
  std::string path;
  {
    TempDir dir = *TempDir::Create();
    path = dir.path();
    std::ofstream(path + "/file") << "x";
    TempDir moved = std::move(dir);
    EXPECT_TRUE(fs::exists(path));
  }
  EXPECT_FALSE(fs::exists(path));
}

TEST(TempDir, WhatTheKilledHaveLeftIsRemovedByTheNext) {
  const std::string left = LeftByTheKilled();
  ASSERT_TRUE(fs::exists(left)) << "there is nothing to remove: " << left;
  TempDir next = *TempDir::Create();
  EXPECT_FALSE(fs::exists(left));
}

TEST(TempDir, WhatIsInUseStays) {
  const TempDir dir = *TempDir::Create();
  const TempDir next = *TempDir::Create();
  EXPECT_TRUE(fs::exists(dir.path()));
}

TEST(TempDir, AForkKeepsItInUseAndDoesNotRemoveIt) {
  TempDir* dir = new TempDir(*TempDir::Create());
  const std::string path = dir->path();
  int hold[2];
  ASSERT_EQ(pipe(hold), 0);
  const pid_t pid = fork();
  if (pid == 0) {
    close(hold[1]);
    char byte = 0;
    [[maybe_unused]] const ssize_t got = read(hold[0], &byte, 1);  // until the parent closes it
    delete dir;
    _exit(fs::exists(path) ? 0 : 1);
  }
  {
    const TempDir next = *TempDir::Create();
  }
  EXPECT_TRUE(fs::exists(path));
  close(hold[1]);
  close(hold[0]);
  int status = 0;
  waitpid(pid, &status, 0);
  EXPECT_EQ(status, 0) << "the fork removed it";
  delete dir;
  EXPECT_FALSE(fs::exists(path));
}

// TMPDIR is a folder of the test, where the next TempDir looks for leftovers.
class LeftoversTest : public ::testing::Test {
 protected:
  LeftoversTest() { setenv("TMPDIR", base_.c_str(), 1); }
  ~LeftoversTest() override {
    before_ ? setenv("TMPDIR", before_->c_str(), 1) : unsetenv("TMPDIR");
  }

  const std::optional<std::string> before_ =
      getenv("TMPDIR") ? std::optional<std::string>(getenv("TMPDIR")) : std::nullopt;
  const TempDir dir_ = *TempDir::Create();
  const fs::path base_ = dir_.path();
};

TEST_F(LeftoversTest, ANameDoesNotMakeADirectoryOurs) {
  for (const char* name : {"tidemark.backup", "tidemark.4711.aB3xYz", "tidemark-new-aB3xYz"}) {
    fs::create_directories(base_ / name / "files");
    {
      const TempDir next = *TempDir::Create();
    }
    EXPECT_TRUE(fs::exists(base_ / name / "files")) << name;
  }
}

TEST_F(LeftoversTest, WhatAUserHasCopiedOrRenamedStays) {
  fs::path copy;
  fs::path renamed;
  {
    const TempDir original = *TempDir::Create();
    const fs::path top = fs::path(original.path()).parent_path();
    ASSERT_TRUE(top.filename().string().starts_with("tidemark.")) << top;
    copy = base_ / top.filename();
    fs::copy(top, copy, fs::copy_options::recursive | fs::copy_options::copy_symlinks);
    renamed = top.string() + ".kept";
    fs::rename(top, renamed);
  }
  {
    const TempDir next = *TempDir::Create();
  }
  EXPECT_TRUE(fs::exists(copy));
  EXPECT_GT(fs::remove_all(renamed), 0u);
}

}  // namespace
}  // namespace tidemark::cluster
