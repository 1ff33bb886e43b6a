#include "client_cli/terminal/signals.h"

#include <signal.h>

#include <optional>

#include "gtest/gtest.h"

namespace tidemark::cli {
namespace {

// `nohup` ignores SIGHUP, and a shell ignores SIGINT for a program that it starts in the background
// of a script.
TEST(Signals, WhatIsIgnoredStaysIgnored) {
  const auto before = signal(SIGHUP, SIG_IGN);
  Signals signals;
  raise(SIGHUP);
  EXPECT_EQ(signals.Take(), std::nullopt);
  raise(SIGTERM);
  EXPECT_EQ(signals.Take(), SIGTERM);
  signal(SIGHUP, before);
}

}  // namespace
}  // namespace tidemark::cli
