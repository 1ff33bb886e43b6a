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
  std::vector<pid_t> own;
};

ProcessIds ReadProcessIds(const char* name) {
  ProcessIds ids;
  std::ifstream status(Concat("/proc/", name, "/status"));
  for (std::string line; std::getline(status, line) && !line.starts_with("Vm");) {
    std::istringstream words(line);
    std::string field;
    words >> field;
    if (field == "PPid:") words >> ids.parent;
    if (field != "Pid:" && field != "NSpid:") continue;
    ids.own.clear();
    for (pid_t pid = 0; words >> pid;) ids.own.push_back(pid);
  }
  return ids;
}

std::map<pid_t, std::vector<ProcessIds>> ProcessesByParent() {
  std::map<pid_t, std::vector<ProcessIds>> children;
  DIR* const all = opendir("/proc");
  if (all == nullptr) return children;
  while (const dirent* const entry = readdir(all)) {
    if (entry->d_name[0] < '1' || entry->d_name[0] > '9') continue;
    const ProcessIds ids = ReadProcessIds(entry->d_name);
    children[ids.parent].push_back(ids);
  }
  closedir(all);
  return children;
}

}  // namespace

bool CanFindDescendants() {
  const std::vector<pid_t> self = ReadProcessIds("self").own;
  return !self.empty() && self.back() == getpid();
}

std::vector<pid_t> Descendants(const std::set<pid_t>& skipped) {
  const std::vector<pid_t> self = ReadProcessIds("self").own;
  if (self.empty()) return {};
  // Find this process's namespace depth: after `unshare --pid`, /proc may belong to an outer
  // namespace.
  const size_t depth = self.size() - 1;
  auto children = ProcessesByParent();
  std::vector<pid_t> found;
  for (std::vector<pid_t> parents = {self.front()}; !parents.empty();) {
    const auto family = children.extract(parents.back());
    parents.pop_back();
    if (family.empty()) continue;
    for (const ProcessIds& child : family.mapped()) {
      // A process being reaped shows pid 0. Skip it, since kill(0) would signal our own group.
      const pid_t pid = child.own.size() > depth ? child.own[depth] : 0;
      if (pid <= 0 || child.own.front() <= 0 || skipped.contains(pid)) continue;
      found.push_back(pid);
      parents.push_back(child.own.front());
    }
  }
  return found;
}

bool ReapChildren() {
  while (true) {
    if (const pid_t child = waitpid(-1, nullptr, WNOHANG); child <= 0) return child == 0;
  }
}

// Repeats until no child is left, because a process may fork between the search and the signal.
void KillDescendants() {
  for (int pause_ms = 1; ReapChildren(); pause_ms = std::min(pause_ms * 2, 500)) {
    for (const pid_t pid : Descendants()) kill(pid, SIGKILL);
    std::this_thread::sleep_for(std::chrono::milliseconds(pause_ms));
  }
}

}  // namespace tidemark::cli
