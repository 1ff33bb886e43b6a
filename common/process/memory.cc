#include "common/process/memory.h"

#include <sys/resource.h>
#include <unistd.h>

#include <algorithm>
#include <fstream>

#include "common/process/cgroup.h"

namespace tidemark {
namespace {

constexpr uint64_t kUsualStackBytes = uint64_t{8} << 20;

// Reads a cgroup memory limit. If there is no limit, cgroup v2 has "max" and v1 has a huge number.
size_t LimitIn(const std::string& file) {
  size_t bytes = 0;
  std::ifstream(file) >> bytes;
  return bytes == 0 ? SIZE_MAX : bytes;
}

// memory.high counts as a limit too: above it, the kernel does not kill the process, but throttles
// it until it is useless.
std::optional<size_t> MemoryOfGroup(const std::string& directory, bool v2) {
  if (!v2) return LimitIn(directory + "/memory.limit_in_bytes");
  return std::min(LimitIn(directory + "/memory.max"), LimitIn(directory + "/memory.high"));
}

}  // namespace

uint64_t UsableMemory(uint64_t threads, const std::string& root) {
  uint64_t bytes = LowestGroupLimit(root, "memory", MemoryOfGroup).value_or(SIZE_MAX);
  if (const int64_t pages = sysconf(_SC_PHYS_PAGES); pages > 0) {
    bytes = std::min(bytes, static_cast<uint64_t>(pages * getpagesize()));
  }
  for (const auto resource : {RLIMIT_DATA, RLIMIT_AS}) {
    rlimit limit{};
    if (getrlimit(resource, &limit) != 0 || limit.rlim_cur == RLIM_INFINITY) continue;
    const uint64_t allowed = limit.rlim_cur;
    bytes = std::min(bytes, allowed - std::min(allowed / 2, threads * kUsualStackBytes));
  }
  return bytes;
}

}  // namespace tidemark
