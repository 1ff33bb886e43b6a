#include "node/commands/allocator.h"

#include <sys/resource.h>

#include <cerrno>
#include <cstddef>
#include <cstdint>
#include <system_error>

#include "common/process/memory.h"
#include "common/process/program.h"

// jemalloc's function for reading and changing its settings. Null in a build with a sanitizer,
// which brings its own allocator.
// NOLINTNEXTLINE(readability-identifier-naming)
extern "C" [[gnu::weak]] int mallctl(const char* name, void* old, size_t* old_bytes, void* value,
                                     size_t bytes);
// jemalloc's options:
// - oversize_threshold: by default, freed blocks of 8 MiB go back to the system at once, so each
//   batch of large values would need new pages.
// - narenas: with one arena, a thread can reuse what another has freed. bin_shards reduces the lock
//   contention in the small size classes.
// - thp: where transparent huge pages are `always`, as on Debian, the kernel refills pages that
//   jemalloc has released. The data pools still request huge pages.
#define TM_MALLOC_CONF "oversize_threshold:33554432,narenas:1,bin_shards:1-4096:4,thp:never"
extern "C" {
const char* malloc_conf = TM_MALLOC_CONF;
}

namespace tidemark {
namespace {

// Makes jemalloc unmap freed memory at once if RLIMIT_DATA or RLIMIT_AS is set. That is slower, but
// those limits count the mappings that jemalloc otherwise keeps, up to twice the memory in use.
void UnmapFreedMemoryIfLimited() {
  for (const auto resource : {RLIMIT_DATA, RLIMIT_AS}) {
    rlimit limit{};
    if (getrlimit(resource, &limit) != 0 || limit.rlim_cur == RLIM_INFINITY) continue;
    malloc_conf = TM_MALLOC_CONF ",retain:false,dirty_decay_ms:0";
  }
}

// Checks early that there is enough address space. jemalloc maps 8 MiB on the first allocation, and
// a cache on each thread's first allocation, and crashes if either fails.
[[gnu::constructor(101)]] void CheckAddressSpaceAtStart() {
  UnmapFreedMemoryIfLimited();
  RequireAddressSpace(size_t{12} << 20);
  if (mallctl != nullptr) ReportAllocatorCrashes();
}

}  // namespace

void ReturnMemoryInBackground() {
  if (mallctl == nullptr) return;
  size_t max_threads = 1;
  bool is_enabled = true;
  mallctl("max_background_threads", nullptr, nullptr, &max_threads, sizeof max_threads);
  // jemalloc does not report why its thread failed to start, so assume a resource limit.
  if (mallctl("background_thread", nullptr, nullptr, &is_enabled, sizeof is_enabled) == EFAULT) {
    throw std::system_error(EAGAIN, std::generic_category());
  }
}

void KeepLargeBlocksForReuse() {
  if (mallctl == nullptr || UsableMemory(0) < uint64_t{2} << 30) return;
  size_t threshold = 0;
  size_t threshold_size = sizeof threshold;
  if (mallctl("opt.oversize_threshold", &threshold, &threshold_size, nullptr, 0) != 0) return;
  mallctl("arena.0.oversize_threshold", nullptr, nullptr, &threshold, sizeof threshold);
}

}  // namespace tidemark
