#include "harness/transcript/wrap.h"

#include "gtest/gtest.h"

namespace tidemark::transcript {
namespace {

TEST(Wrap, BreaksLinesThatAreTooLong) {
  EXPECT_EQ(WrapLines("0123456789abcdef\nshort\n", 12, 2), "0123456789ab\n  cdef\nshort\n");
  EXPECT_EQ(WrapLines("0123456789ab\n", 12, 2), "0123456789ab\n");
  EXPECT_EQ(WrapLines("ääääääääääääö\n", 12, 2), "ääääääääääää\n  ö\n");
  EXPECT_EQ(WrapLines("\033[31m0123456789ab\033[0m\n", 12, 2), "\033[31m0123456789ab\033[0m\n");
}

TEST(Wrap, LeavesOutMarksThatWouldMoveAway) {
  EXPECT_EQ(WrapLines("a\n  ^^\nb\n               ^^\n", 12, 2), "a\n  ^^\nb\n");
}

}  // namespace
}  // namespace tidemark::transcript
