#include "node/memory/page_purger.h"

#include <malloc.h>
#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <fstream>
#include <optional>
#include <utility>

#include "node/memory/memory_reserve.h"

// jemalloc's control function. Null in a build without jemalloc.
// NOLINTNEXTLINE(readability-identifier-naming)
extern "C" [[gnu::weak]] int mallctl(const char* name, void* old, size_t* old_bytes, void* value,
                                     size_t bytes);

namespace tidemark::net {
namespace {

// The assumed maximum memory growth, in bytes per ms. The purging thread checks again before the
// process could reach its limit at this rate.
constexpr uint64_t kMaxGrowthBytesPerMs = uint64_t{4} << 20;
constexpr uint64_t kMinPauseMs = 5;
constexpr uint64_t kMaxPauseMs = 1'000;
constexpr std::chrono::seconds kLimitRefreshInterval(10);

// Returns the resident memory without file-backed pages, which the kernel can drop.
std::optional<uint64_t> AnonymousResidentBytes() {
  uint64_t mapped_pages = 0;
  uint64_t resident_pages = 0;
  uint64_t file_backed_pages = 0;
  if (!(std::ifstream("/proc/self/statm") >> mapped_pages >> resident_pages >> file_backed_pages)) {
    return std::nullopt;
  }
  return (resident_pages - file_backed_pages) * static_cast<uint64_t>(getpagesize());
}

// Returns whether the allocator caches freed pages. Under an rlimit, jemalloc is configured not to.
bool AllocatorCachesFreedPages() {
  ssize_t decay_ms = -1;
  size_t bytes = sizeof decay_ms;
  if (mallctl != nullptr) mallctl("opt.dirty_decay_ms", &decay_ms, &bytes, nullptr, 0);
  return decay_ms != 0;
}

void PurgeFreedPages() {
  if (mallctl != nullptr) {
    mallctl("arena.4096.purge", nullptr, nullptr, nullptr, 0);  // 4096 means all arenas
  } else {
    malloc_trim(0);
  }
}

void RunPurgeLoop(const std::future<void>& stop_signal,
                  const std::function<uint64_t()>& memory_limit) {
  uint64_t limit_bytes = 0;
  std::chrono::steady_clock::time_point refresh_limit_at;
  std::chrono::milliseconds pause(0);
  while (stop_signal.wait_for(pause) == std::future_status::timeout) {
    if (const auto now = std::chrono::steady_clock::now(); now >= refresh_limit_at) {
      refresh_limit_at = now + kLimitRefreshInterval;
      limit_bytes = memory_limit();
    }
    // Purge if the process is within `margin_bytes` of its limit, or cannot read its size (for lack
    // of file descriptors).
    const uint64_t margin_bytes = MemoryReserveBytes(limit_bytes) / 2;
    const uint64_t headroom_bytes =
        limit_bytes -
        std::min(limit_bytes, AnonymousResidentBytes().value_or(limit_bytes - margin_bytes));
    if (headroom_bytes <= margin_bytes) PurgeFreedPages();
    pause = std::chrono::milliseconds(
        std::clamp(headroom_bytes / kMaxGrowthBytesPerMs, kMinPauseMs, kMaxPauseMs));
  }
}

}  // namespace

PagePurger::PagePurger(std::function<uint64_t()> memory_limit) {
  if (AllocatorCachesFreedPages()) {
    thread_ = std::thread(RunPurgeLoop, stop_.get_future(), std::move(memory_limit));
  }
}

PagePurger::~PagePurger() {
  stop_.set_value();
  if (thread_.joinable()) thread_.join();
}

}  // namespace tidemark::net
