#include "node/memory/page_purger.h"

#include <sys/resource.h>
#include <sys/types.h>

#include <atomic>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <future>
#include <memory>
#include <string_view>
#include <thread>
#include <utility>

#include "gtest/gtest.h"

namespace {

std::atomic<ssize_t> decay_ms;
std::atomic<int> purges;

}  // namespace

// Stands in for jemalloc.
// NOLINTNEXTLINE(readability-identifier-naming)
extern "C" int mallctl(const char* name, void* old, size_t* /*old_bytes*/, void* /*value*/,
                       size_t /*bytes*/) {
  if (std::string_view(name) == "opt.dirty_decay_ms") *static_cast<ssize_t*>(old) = decay_ms;
  if (std::string_view(name) == "arena.4096.purge") ++purges;
  return 0;
}

namespace tidemark::net {
namespace {

class Purger : public ::testing::Test {
 protected:
  static constexpr uint64_t kPlenty = uint64_t{1} << 40;

  Purger() {
    decay_ms = 10'000;
    purges = 0;
  }

  // The thread finishes the round that it has begun before the destructor returns.
  static bool PurgesWith(uint64_t limit) {
    std::promise<void> begun;
    const std::future<void> has_begun = begun.get_future();
    {
      const PagePurger purger([&, is_first = true]() mutable {
        if (std::exchange(is_first, false)) begun.set_value();
        return limit;
      });
      has_begun.wait();
    }
    return purges > 0;
  }
};

TEST_F(Purger, KeepsFreedPagesFarFromTheLimit) { EXPECT_FALSE(PurgesWith(kPlenty)); }

TEST_F(Purger, ReturnsFreedPagesBeyondTheLimit) { EXPECT_TRUE(PurgesWith(1)); }

// The sanitizers need file descriptors themselves.
#if !defined(__SANITIZE_ADDRESS__) && !defined(__SANITIZE_THREAD__)
TEST_F(Purger, ReturnsFreedPagesIfItCannotReadTheSizeOfTheProcess) {
  rlimit usual{};
  ASSERT_EQ(getrlimit(RLIMIT_NOFILE, &usual), 0);
  const rlimit none{.rlim_cur = 0, .rlim_max = usual.rlim_max};
  ASSERT_EQ(setrlimit(RLIMIT_NOFILE, &none), 0);
  EXPECT_TRUE(PurgesWith(kPlenty));
  ASSERT_EQ(setrlimit(RLIMIT_NOFILE, &usual), 0);
}
#endif

TEST_F(Purger, LooksTheLimitUpAtMostOnceInTenSeconds) {
  const auto start = std::chrono::steady_clock::now();
  int lookups = 0;
  {
    const PagePurger purger([&lookups] {
      ++lookups;
      return uint64_t{1};
    });
    while (purges < 3) std::this_thread::yield();
  }
  EXPECT_LE(lookups, 1 + (std::chrono::steady_clock::now() - start) / std::chrono::seconds(10));
}

// A thread would keep the function, and so the pointer.
TEST_F(Purger, StartsNoThreadIfTheAllocatorKeepsNoPages) {
  decay_ms = 0;
  const auto limit = std::make_shared<uint64_t>(kPlenty);
  const PagePurger purger([limit] { return *limit; });
  EXPECT_EQ(limit.use_count(), 1);
}

}  // namespace
}  // namespace tidemark::net
