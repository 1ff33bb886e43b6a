#include <gtest/gtest.h>

#include <cstdint>
#include <cstdlib>
#include <set>
#include <stdexcept>

// Older headers do not declare these.
extern "C" uint32_t Arc4Random() asm("arc4random");
extern "C" unsigned long long C23Strtoull(const char*, char**, int) asm("__isoc23_strtoull");
extern "C" long C23Wcstol(const wchar_t*, wchar_t**, int) asm("__isoc23_wcstol");

namespace {

TEST(Replacements, ExceptionUnwindsThroughProgramAndSharedLibrary) {
  int numbers[] = {2, 1};
  const auto compare = [](const void*, const void*) -> int { throw std::range_error("thrown"); };
  EXPECT_THROW(qsort(numbers, 2, sizeof(int), compare), std::range_error);
}

TEST(Replacements, RandomNumbersDifferAndUseAllBits) {
  std::set<uint32_t> numbers;
  uint32_t bits = 0;
  for (int i = 0; i < 100; ++i) bits |= *numbers.insert(Arc4Random()).first;
  EXPECT_GT(numbers.size(), 95U);
  EXPECT_EQ(bits, UINT32_MAX);
}

TEST(Replacements, ParsesLargestInteger) {
  char* end = nullptr;
  EXPECT_EQ(C23Strtoull("18446744073709551615 kB", &end, 10), UINT64_MAX);
  EXPECT_STREQ(end, " kB");
}

TEST(Replacements, ParsesWideText) {
  wchar_t* end = nullptr;
  EXPECT_EQ(C23Wcstol(L"-12 lines", &end, 10), -12);
  EXPECT_STREQ(end, L" lines");
}

}  // namespace
