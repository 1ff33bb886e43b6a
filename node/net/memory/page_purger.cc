#include "node/net/memory/page_purger.h"

#include <malloc.h>
#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <fstream>
#include <optional>
#include <utility>

#include "node/net/memory/memory_reserve.h"

// jemalloc's control function. Null in a build without jemalloc.
// NOLINTNEXTLINE(readability-identifier-naming)
extern "C" [[gnu::weak]] int mallctl(const char* name, void* old, size_t* old_bytes, void* value,
                                     size_t bytes);

namespace tidemark::net {
namespace {

// The assumed maximum memory growth, in bytes per ms. The purging thread checks again before the
// process could reach its limit at this rate.
constexpr uint64_t kGrowthPerMs = uint64_t{4} << 20;
constexpr uint64_t kShortestPauseMs = 5;
constexpr uint64_t kLongestPauseMs = 1'000;
constexpr std::chrono::seconds kLimitInterval(10);

// Returns the resident memory without file-backed pages, which the kernel can drop.
std::optional<uint64_t> AnonymousBytes() {
  uint64_t mapped = 0;
  uint64_t resident = 0;
  uint64_t of_files = 0;
  if (!(std::ifstream("/proc/self/statm") >> mapped >> resident >> of_files)) return std::nullopt;
  return (resident - of_files) * static_cast<uint64_t>(getpagesize());
}

// Returns whether the allocator caches freed pages. Under an rlimit, jemalloc is configured not to.
bool KeepsFreedPages() {
  ssize_t decay_ms = -1;
  size_t bytes = sizeof decay_ms;
  if (mallctl != nullptr) mallctl("opt.dirty_decay_ms", &decay_ms, &bytes, nullptr, 0);
  return decay_ms != 0;
}

void Purge() {
  if (mallctl != nullptr) {
    mallctl("arena.4096.purge", nullptr, nullptr, nullptr, 0);  // 4096 means all arenas
  } else {
    malloc_trim(0);
  }
}

void PurgeUntil(const std::future<void>& stopped, const std::function<uint64_t()>& memory) {
  uint64_t limit = 0;
  std::chrono::steady_clock::time_point find_limit_at;
  std::chrono::milliseconds pause(0);
  while (stopped.wait_for(pause) == std::future_status::timeout) {
    if (const auto now = std::chrono::steady_clock::now(); now >= find_limit_at) {
      find_limit_at = now + kLimitInterval;
      limit = memory();
    }
    // Purge if the process is within `margin` of its limit, or cannot read its size (for lack of
    // file descriptors).
    const uint64_t margin = ReserveOf(limit) / 2;
    const uint64_t left = limit - std::min(limit, AnonymousBytes().value_or(limit - margin));
    if (left <= margin) Purge();
    pause = std::chrono::milliseconds(
        std::clamp(left / kGrowthPerMs, kShortestPauseMs, kLongestPauseMs));
  }
}

}  // namespace

PagePurger::PagePurger(std::function<uint64_t()> memory) {
  if (KeepsFreedPages()) thread_ = std::thread(PurgeUntil, stop_.get_future(), std::move(memory));
}

PagePurger::~PagePurger() {
  stop_.set_value();
  if (thread_.joinable()) thread_.join();
}

}  // namespace tidemark::net
