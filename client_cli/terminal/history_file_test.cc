#include "client_cli/terminal/history_file.h"

#include <sys/resource.h>

#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <sstream>
#include <string>
#include <vector>

#include "cluster/temp_dir.h"
#include "gtest/gtest.h"

namespace tidemark::cli {
namespace {

class HistoryFileTest : public ::testing::Test {
 protected:
  using Lines = std::vector<std::string>;

  Lines Open() const {
    Lines lines;
    EXPECT_EQ(OpenHistory(path_, &lines), absl::OkStatus());
    return lines;
  }
  std::string Text() const {
    std::stringstream text;
    text << std::ifstream(path_).rdbuf();
    return text.str();
  }

  const cluster::TempDir dir_ = *cluster::TempDir::Create();
  std::string path_ = dir_.path() + "/history";
};

TEST_F(HistoryFileTest, HasOneHeadingAndALineForEachCommand) {
  const Lines typed = {"a b\\\177", "\uFFFD"};
  for (const std::string& line : typed) ASSERT_EQ(AppendToHistory(path_, line), absl::OkStatus());
  EXPECT_EQ(Text(), "_HiStOrY_V2_\na\\040b\\134\\177\n\uFFFD\n");
  EXPECT_EQ(Open(), typed);
}

TEST_F(HistoryFileTest, RepeatedAndDamagedLinesAreNotRecalledButStayInTheFile) {
  const std::string text = "a\na\nb\\000\nc\\374\nd\\M-a\nx101\n\\401\n\\108\ne-f\n\\10";
  std::ofstream(path_) << text;
  EXPECT_EQ(Open(), (Lines{"a", "x101", "\\401", "\\108", "e-f", "\\10"}));
  EXPECT_EQ(Text(), text);
}

TEST_F(HistoryFileTest, AHugeFileIsCutToItsLastWholeLines) {
  std::ofstream(path_) << std::string(size_t{16} << 20, 'x') << "\nlast\n";
  ASSERT_EQ(Open().size(), 1u);
  EXPECT_EQ(Text().substr(0, 100), "_HiStOrY_V2_\nlast\n");
}

TEST_F(HistoryFileTest, AWriteThatFailsHalfwayLeavesNoPartOfTheCommand) {
  std::ofstream(path_) << "get\n";
  rlimit usual = {};
  ASSERT_EQ(getrlimit(RLIMIT_FSIZE, &usual), 0);
  const rlimit small = {10, usual.rlim_max};
  const auto handler = std::signal(SIGXFSZ, SIG_IGN);
  setrlimit(RLIMIT_FSIZE, &small);
  const absl::Status status = AppendToHistory(path_, "delete everything");
  setrlimit(RLIMIT_FSIZE, &usual);
  std::signal(SIGXFSZ, handler);
  EXPECT_FALSE(status.ok());
  EXPECT_EQ(Text(), "get\n");
}

TEST_F(HistoryFileTest, OnlyANewFolderIsMadePrivate) {
  namespace fs = std::filesystem;
  const std::string folder = dir_.path() + "/state";
  path_ = folder + "/history";
  Open();
  EXPECT_EQ(fs::status(folder).permissions(), fs::perms{0700});
  fs::permissions(folder, fs::perms{0755});
  Open();
  EXPECT_EQ(fs::status(folder).permissions(), fs::perms{0755});
}

TEST_F(HistoryFileTest, NoDescriptorStaysOpen) {
  const auto descriptors = [] {
    return std::distance(std::filesystem::directory_iterator("/proc/self/fd"), {});
  };
  const auto before = descriptors();
  ASSERT_EQ(AppendToHistory(path_, "a"), absl::OkStatus());
  Open();
  EXPECT_EQ(descriptors(), before);
}

TEST(HistoryPathDeathTest, AnEmptyVariableCountsAsUnset) {
  const auto print_path = [] {
    setenv("XDG_STATE_HOME", "", 1);
    setenv("HOME", "/home/user", 1);
    std::fputs(HistoryPath().c_str(), stderr);
    std::_Exit(0);
  };
  EXPECT_EXIT(print_path(), ::testing::ExitedWithCode(0), "/home/user/.tidemark_history");
}

}  // namespace
}  // namespace tidemark::cli
