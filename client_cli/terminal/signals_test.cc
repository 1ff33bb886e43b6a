#include "client_cli/terminal/signals.h"

#include <signal.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <filesystem>
#include <iterator>
#include <optional>

#include "common/process/interrupt.h"
#include "gtest/gtest.h"

namespace tidemark::cli {
namespace {

// `nohup` ignores SIGHUP, and a shell ignores SIGINT for a program that it starts in the background
// of a script.
TEST(Signals, WhatIsIgnoredStaysIgnored) {
  const auto before = signal(SIGHUP, SIG_IGN);
  Signals signals;
  raise(SIGHUP);
  EXPECT_EQ(signals.TakeNext(), std::nullopt);
  raise(SIGTERM);
  EXPECT_EQ(signals.TakeNext(), SIGTERM);
  signal(SIGHUP, before);
}

TEST(SignalsDeathTest, NoDescriptorStaysOpen) {
  const auto exit_with_leaked_count = [] {
    const auto descriptors = [] {
      return std::distance(std::filesystem::directory_iterator("/proc/self/fd"), {});
    };
    const auto before = descriptors();
    {
      const Signals signals;
    }
    _exit(static_cast<int>(descriptors() - before));
  };
  EXPECT_EXIT(exit_with_leaked_count(), testing::ExitedWithCode(0), "");
}

TEST(SignalsDeathTest, ACtrlCThatNobodyHasTakenStillEndsTheClient) {
  const auto end_after_ctrl_c = [] {
    signal(SIGINT, SIG_DFL);
    {
      const Signals signals;
      siginfo_t from_terminal = {};
      from_terminal.si_code = SI_KERNEL;
      syscall(SYS_rt_sigqueueinfo, getpid(), SIGINT, &from_terminal);
    }
    _exit(DieIfInterrupted(0));
  };
  EXPECT_EXIT(end_after_ctrl_c(), testing::KilledBySignal(SIGINT), "");
}

}  // namespace
}  // namespace tidemark::cli
