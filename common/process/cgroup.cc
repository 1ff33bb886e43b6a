#include "common/process/cgroup.h"

#include <fstream>
#include <sstream>

namespace tidemark {
namespace {

bool Names(const std::string& list, const std::string& controller) {
  return ("," + list + ",").contains("," + controller + ",");
}

// Returns the path of this process's cgroup for `controller`; empty if there is none in this cgroup
// version.
std::string OwnGroup(const std::string& root, const std::string& controller, bool v2) {
  std::ifstream file(root + "/proc/self/cgroup");
  std::string id, controllers, path;
  while (std::getline(file, id, ':') && std::getline(file, controllers, ':') &&
         std::getline(file, path)) {
    if (v2 ? controllers.empty() : Names(controllers, controller)) return path;
  }
  return "";
}

// Decodes the octal escapes in a mountinfo path: \040 for a space, and \134 for a backslash, which
// occurs in systemd's names.
std::string Unescaped(std::string path) {
  for (size_t at = 0; (at = path.find('\\', at)) < path.size() && at + 4 <= path.size(); ++at) {
    const int code = (path[at + 1] - '0') * 64 + (path[at + 2] - '0') * 8 + (path[at + 3] - '0');
    path.replace(at, 4, 1, static_cast<char>(code));
  }
  return path;
}

}  // namespace

std::optional<size_t> LowestGroupLimit(const std::string& root, const std::string& controller,
                                       GroupLimit limit_of) {
  std::optional<size_t> lowest;
  std::ifstream mounts(root + "/proc/self/mountinfo");
  for (std::string line; std::getline(mounts, line);) {
    std::istringstream fields(line);
    std::string other, top, place, type, options;
    fields >> other >> other >> other >> top >> place;
    while (fields >> other && other != "-") continue;
    fields >> type >> other >> options;
    const bool v2 = type == "cgroup2";
    if (!v2 && !(type == "cgroup" && Names(options, controller))) continue;
    // A container sees only the cgroups at or below `top`.
    top = top == "/" ? "" : Unescaped(top);
    std::string group = OwnGroup(root, controller, v2);
    if (!(group + "/").starts_with(top + "/")) continue;
    const std::string mounted = root + Unescaped(place);
    for (group.erase(0, top.size());; group.erase(group.rfind('/'))) {
      const std::optional<size_t> limit = limit_of(mounted + group, v2);
      if (limit && (!lowest || *limit < *lowest)) lowest = limit;
      if (group.empty()) break;
    }
  }
  return lowest;
}

}  // namespace tidemark
