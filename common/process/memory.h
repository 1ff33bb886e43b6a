// Finds how much memory this process may use.
#ifndef TIDEMARK_COMMON_PROCESS_MEMORY_H_
#define TIDEMARK_COMMON_PROCESS_MEMORY_H_

#include <cstdint>
#include <string>

namespace tidemark {

// Returns the minimum of the machine's RAM, the cgroup limits, and the rlimits. Each rlimit is
// reduced by the stacks of `threads` threads, but at most by half. `root` is prepended to all
// paths, for tests.
uint64_t UsableMemory(uint64_t threads, const std::string& root = "");

}  // namespace tidemark

#endif  // TIDEMARK_COMMON_PROCESS_MEMORY_H_
