// Assertions for programming errors. They stay on in release builds: a node whose own state is
// impossible must stop before it answers any request. Never assert on bytes from outside.
#ifndef TIDEMARK_COMMON_BASE_ASSERT_H_
#define TIDEMARK_COMMON_BASE_ASSERT_H_

namespace tidemark {

// Prints the failed condition and its source location on stderr, then aborts the process.
[[noreturn]] void AssertionFailed(const char* condition, const char* file, int line);

}  // namespace tidemark

// Put one condition in each assertion: the condition is the message, so it says exactly what
// failed.
#define TM_ASSERT(condition) \
  ((condition) ? static_cast<void>(0) : ::tidemark::AssertionFailed(#condition, __FILE__, __LINE__))

#endif  // TIDEMARK_COMMON_BASE_ASSERT_H_
