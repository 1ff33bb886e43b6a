#include <atomic>
#include <string>
#include <thread>

#include "absl/status/status.h"
#include "gtest/gtest.h"

namespace tidemark {
namespace {

// Under --config=tsan, a reported race fails this test.
TEST(TsanSuppressions, CopiesOfAStatusMayBeDestroyedInDifferentThreads) {
  const std::string message(100, 'x');
  absl::Status status = absl::UnavailableError(message);
  // Relaxed, so that only the reference count orders the read before the deallocation.
  std::atomic<bool> released = false;
  std::thread last_owner([copy = status, &released]() mutable {
    while (!released.load(std::memory_order_relaxed)) std::this_thread::yield();
    copy = absl::OkStatus();
  });
  EXPECT_EQ(std::string(status.message()), message);
  status = absl::OkStatus();
  released.store(true, std::memory_order_relaxed);
  last_owner.join();
}

}  // namespace
}  // namespace tidemark
