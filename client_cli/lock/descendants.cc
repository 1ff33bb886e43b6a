#include "client_cli/lock/descendants.h"

#include <dirent.h>
#include <signal.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <fstream>
#include <map>
#include <sstream>
#include <string>
#include <thread>

#include "common/base/concat.h"

namespace tidemark::cli {
namespace {

struct ProcessIds {
  pid_t parent = 0;  // in the pid namespace of /proc
  // The process's pid in each namespace, from that of /proc inwards. Empty if the process is gone.
  std::vector<pid_t> pids_by_namespace;
};

ProcessIds ReadProcessIds(const char* proc_entry) {
  ProcessIds ids;
  std::ifstream status(Concat("/proc/", proc_entry, "/status"));
  for (std::string line; std::getline(status, line) && !line.starts_with("Vm");) {
    std::istringstream words(line);
    std::string field;
    words >> field;
    if (field == "PPid:") words >> ids.parent;
    if (field != "Pid:" && field != "NSpid:") continue;
    ids.pids_by_namespace.clear();
    for (pid_t pid = 0; words >> pid;) ids.pids_by_namespace.push_back(pid);
  }
  return ids;
}

std::map<pid_t, std::vector<ProcessIds>> ProcessesByParent() {
  std::map<pid_t, std::vector<ProcessIds>> children_by_parent;
  DIR* const proc_dir = opendir("/proc");
  if (proc_dir == nullptr) return children_by_parent;
  while (const dirent* const entry = readdir(proc_dir)) {
    if (entry->d_name[0] < '1' || entry->d_name[0] > '9') continue;
    const ProcessIds ids = ReadProcessIds(entry->d_name);
    children_by_parent[ids.parent].push_back(ids);
  }
  closedir(proc_dir);
  return children_by_parent;
}

}  // namespace

bool CanFindDescendants() {
  const std::vector<pid_t> own_pids = ReadProcessIds("self").pids_by_namespace;
  return !own_pids.empty() && own_pids.back() == getpid();
}

std::vector<pid_t> FindDescendants(const std::set<pid_t>& skipped_pids) {
  const std::vector<pid_t> own_pids = ReadProcessIds("self").pids_by_namespace;
  if (own_pids.empty()) return {};
  // Find this process's namespace depth: after `unshare --pid`, /proc may belong to an outer
  // namespace.
  const size_t namespace_depth = own_pids.size() - 1;
  auto children_by_parent = ProcessesByParent();
  std::vector<pid_t> descendants;
  for (std::vector<pid_t> parents = {own_pids.front()}; !parents.empty();) {
    const auto siblings = children_by_parent.extract(parents.back());
    parents.pop_back();
    if (siblings.empty()) continue;
    for (const ProcessIds& child : siblings.mapped()) {
      // A process being reaped shows pid 0. Skip it, since kill(0) would signal our own group.
      const pid_t pid = child.pids_by_namespace.size() > namespace_depth
                            ? child.pids_by_namespace[namespace_depth]
                            : 0;
      if (pid <= 0 || child.pids_by_namespace.front() <= 0 || skipped_pids.contains(pid)) continue;
      descendants.push_back(pid);
      parents.push_back(child.pids_by_namespace.front());
    }
  }
  return descendants;
}

bool ReapChildren() {
  while (true) {
    if (const pid_t child = waitpid(-1, nullptr, WNOHANG); child <= 0) return child == 0;
  }
}

// Repeats until no child is left, because a process may fork between the search and the signal.
void KillDescendants() {
  for (int pause_ms = 1; ReapChildren(); pause_ms = std::min(pause_ms * 2, 500)) {
    for (const pid_t pid : FindDescendants()) kill(pid, SIGKILL);
    std::this_thread::sleep_for(std::chrono::milliseconds(pause_ms));
  }
}

}  // namespace tidemark::cli
