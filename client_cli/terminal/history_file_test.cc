#include "client_cli/terminal/history_file.h"

#include <linux/filter.h>
#include <linux/seccomp.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/syscall.h>

#include <cerrno>
#include <csignal>
#include <cstddef>
#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <iterator>
#include <sstream>
#include <string>
#include <vector>

#include "cluster/temp_dir.h"
#include "common/base/status_text.h"
#include "gmock/gmock.h"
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
  std::string WhyItIsNotKept() const {
    Lines lines;
    return MessageOf(OpenHistory(path_, &lines));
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

TEST_F(HistoryFileTest, AnEarlierErrorDoesNotHideTheFile) {
  std::ofstream(path_) << "get\n";
  errno = ENOENT;
  EXPECT_EQ(Open(), Lines{"get"});
}

TEST_F(HistoryFileTest, OpeningSaysWhichStepHasFailedAndWhy) {
  using ::testing::ContainsRegex;
  std::filesystem::create_symlink(path_, path_);
  EXPECT_THAT(WhyItIsNotKept(), ContainsRegex("cannot read .*symbolic links"));
  path_ = dir_.path() + "/dangling";
  std::filesystem::create_symlink("missing/file", path_);
  EXPECT_THAT(WhyItIsNotKept(), ContainsRegex("cannot write .*No such file"));
  path_ += "/history";
  EXPECT_THAT(WhyItIsNotKept(), ContainsRegex("cannot make .*/dangling: "));
}

// Lasts until the process ends.
void FailSystemCallWithEio(uint32_t number) {
  sock_filter rules[] = {BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(seccomp_data, nr)),
                         BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, number, 0, 1),
                         BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ERRNO | EIO),
                         BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ALLOW)};
  const sock_fprog program = {std::size(rules), rules};
  ASSERT_EQ(prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0), 0);
  ASSERT_EQ(prctl(PR_SET_SECCOMP, SECCOMP_MODE_FILTER, &program), 0);
}

using HistoryFileDeathTest = HistoryFileTest;

TEST_F(HistoryFileDeathTest, AnErrorOfTheDiskIsReported) {
  std::ofstream(path_) << "get\n";
  using Numbers = std::vector<uint32_t>;
  const auto open_without = [this](const Numbers& calls) {
    for (const uint32_t call : calls) FailSystemCallWithEio(call);
    std::fputs(WhyItIsNotKept().c_str(), stderr);
    std::_Exit(0);
  };
  for (const Numbers& calls : {Numbers{SYS_fstat, SYS_newfstatat}, Numbers{SYS_pread64}}) {
    EXPECT_EXIT(open_without(calls), ::testing::ExitedWithCode(0), "cannot read .*Input/output");
  }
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

TEST(HistoryPathDeathTest, WithoutAHomeThereIsNoPath) {
  const auto exit_with_length = [] {
    unsetenv("XDG_STATE_HOME");
    unsetenv("HOME");
    std::_Exit(static_cast<int>(HistoryPath().size()));
  };
  EXPECT_EXIT(exit_with_length(), ::testing::ExitedWithCode(0), "");
}

}  // namespace
}  // namespace tidemark::cli
