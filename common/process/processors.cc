#include "common/process/processors.h"

#include <sched.h>

#include <algorithm>
#include <cstdint>
#include <fstream>
#include <thread>

#include "common/process/cgroup.h"

namespace tidemark {
namespace {

// Returns the processors that this process may use; empty if the system does not say.
cpu_set_t Usable() {
  cpu_set_t set;
  if (sched_getaffinity(0, sizeof set, &set) != 0) CPU_ZERO(&set);
  return set;
}

size_t CountOf(const cpu_set_t& set) {
  const int count = CPU_COUNT(&set);
  return count > 0 ? static_cast<size_t>(count) : std::max(1U, std::thread::hardware_concurrency());
}

// Returns a cgroup's CPU quota in processors, rounded up. If there is no quota, cgroup v2 has "max"
// and v1 has -1.
std::optional<size_t> QuotaOfGroup(const std::string& directory, bool v2) {
  int64_t quota = 0;
  int64_t period = 0;
  if (v2) {
    std::ifstream(directory + "/cpu.max") >> quota >> period;
  } else {
    std::ifstream(directory + "/cpu.cfs_quota_us") >> quota;
    std::ifstream(directory + "/cpu.cfs_period_us") >> period;
  }
  if (quota <= 0 || period <= 0) return std::nullopt;
  return static_cast<size_t>((quota - 1) / period + 1);
}

}  // namespace

std::optional<size_t> ProcessorQuota(const std::string& root) {
  return LowestGroupLimit(root, "cpu", QuotaOfGroup);
}

size_t UsableProcessors() {
  return std::min(CountOf(Usable()), ProcessorQuota().value_or(SIZE_MAX));
}

void StayOnOneProcessor(size_t which) {
  const cpu_set_t usable = Usable();
  which %= CountOf(usable);
  for (size_t cpu = 0; cpu < CPU_SETSIZE; ++cpu) {
    if (!CPU_ISSET(cpu, &usable) || which-- > 0) continue;
    cpu_set_t one;
    CPU_ZERO(&one);
    CPU_SET(cpu, &one);
    sched_setaffinity(0, sizeof one, &one);
    return;
  }
}

}  // namespace tidemark
