// Finds the processors that this process may use, and pins it to one.
#ifndef TIDEMARK_COMMON_PROCESS_PROCESSORS_H_
#define TIDEMARK_COMMON_PROCESS_PROCESSORS_H_

#include <cstddef>
#include <optional>
#include <string>

namespace tidemark {

// Returns how many processors this process can keep busy, by its affinity and its quota; at
// least 1.
size_t UsableProcessors();

// Returns the lowest CPU quota of this process's cgroups and their ancestors, rounded up to whole
// processors; nullopt if there is none. `root` is prepended to all paths, for tests.
std::optional<size_t> ProcessorQuota(const std::string& root = "");

// Pins this process and its future children to one usable processor: number `which`, modulo their
// count. This speeds up simulations, in which only one process runs at a time. A process switch
// costs 15 µs on one processor, but 45 µs across processors.
void StayOnOneProcessor(size_t which);

}  // namespace tidemark

#endif  // TIDEMARK_COMMON_PROCESS_PROCESSORS_H_
