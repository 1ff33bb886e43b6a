// Reads the limits of this process's control groups, of version 1 or 2.
#ifndef TIDEMARK_COMMON_PROCESS_CGROUP_H_
#define TIDEMARK_COMMON_PROCESS_CGROUP_H_

#include <cstddef>
#include <optional>
#include <string>

namespace tidemark {

// Returns the limit of the group in `directory`; nullopt if it has none.
using GroupLimit = std::optional<size_t> (*)(const std::string& directory, bool v2);

// Returns the lowest limit of this process's cgroups and their ancestors. `root` is prepended to
// all paths.
std::optional<size_t> LowestGroupLimit(const std::string& root, const std::string& controller,
                                       GroupLimit limit_of);

}  // namespace tidemark

#endif  // TIDEMARK_COMMON_PROCESS_CGROUP_H_
