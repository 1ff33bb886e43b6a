#include "common/process/processors.h"

#include <sched.h>

#include <algorithm>
#include <cstdint>
#include <fstream>
#include <sstream>
#include <thread>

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

bool NamesCpu(const std::string& list) {
  return ("," + list + ",").find(",cpu,") != std::string::npos;
}

// Returns the path of this process's group for the CPU; empty if it has none in this version.
std::string OwnGroup(const std::string& root, bool v2) {
  std::ifstream file(root + "/proc/self/cgroup");
  std::string id, controllers, path;
  while (std::getline(file, id, ':') && std::getline(file, controllers, ':') &&
         std::getline(file, path)) {
    if (v2 ? controllers.empty() : NamesCpu(controllers)) return path;
  }
  return "";
}

// In mountinfo, blanks and backslashes are written as \040 and \134. systemd's names have the
// latter.
std::string Unescaped(std::string path) {
  for (size_t at = 0; (at = path.find('\\', at)) < path.size() && at + 4 <= path.size(); ++at) {
    const int code = (path[at + 1] - '0') * 64 + (path[at + 2] - '0') * 8 + (path[at + 3] - '0');
    path.replace(at, 4, 1, static_cast<char>(code));
  }
  return path;
}

// Without a quota, version 2 says "max" and version 1 says -1.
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
  std::optional<size_t> lowest;
  std::ifstream mounts(root + "/proc/self/mountinfo");
  for (std::string line; std::getline(mounts, line);) {
    std::istringstream fields(line);
    std::string other, top, place, type, options;
    fields >> other >> other >> other >> top >> place;
    while (fields >> other && other != "-") continue;
    fields >> type >> other >> options;
    const bool v2 = type == "cgroup2";
    if (!v2 && !(type == "cgroup" && NamesCpu(options))) continue;
    // A container sees only the groups from `top` down.
    top = top == "/" ? "" : Unescaped(top);
    std::string group = OwnGroup(root, v2);
    if (!(group + "/").starts_with(top + "/")) continue;
    const std::string mounted = root + Unescaped(place);
    for (group.erase(0, top.size());; group.erase(group.rfind('/'))) {
      const std::optional<size_t> quota = QuotaOfGroup(mounted + group, v2);
      if (quota && (!lowest || *quota < *lowest)) lowest = quota;
      if (group.empty()) break;
    }
  }
  return lowest;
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
