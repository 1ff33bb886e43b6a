#include "node/net/dev/port_holder.h"

#include <netinet/in.h>

#include <cstdint>
#include <cstdlib>
#include <cstring>
#include <filesystem>
#include <fstream>
#include <set>
#include <string_view>
#include <system_error>
#include <vector>

#include "absl/strings/str_format.h"
#include "absl/strings/str_split.h"
#include "common/base/concat.h"
#include "common/text/one_line.h"
#include "node/storage/files/file_system.h"

namespace tidemark::net {
namespace {

std::string FirstLineOf(pid_t pid, std::string_view file) {
  std::ifstream input(Concat("/proc/", pid, "/", file));
  std::string line;
  std::getline(input, line);
  return line;
}

// Formats the IP address as /proc/net/tcp does: 32-bit hex words in the machine's byte order.
std::string InProcSpelling(const Endpoint& endpoint) {
  uint32_t words[4] = {};
  const bool is_six = endpoint.family() == AF_INET6;
  if (is_six) {
    std::memcpy(words, &reinterpret_cast<const sockaddr_in6*>(endpoint.address())->sin6_addr, 16);
  } else {
    words[0] = reinterpret_cast<const sockaddr_in*>(endpoint.address())->sin_addr.s_addr;
  }
  std::string text;
  for (int i = 0; i < (is_six ? 4 : 1); ++i) text += absl::StrFormat("%08X", words[i]);
  return text;
}

// Returns the sockets listening on `endpoint` or a wildcard, as "socket:[inode]" like the links in
// /proc/PID/fd.
std::set<std::string> ListeningSockets(const Endpoint& endpoint) {
  constexpr size_t kLocalColumn = 1;
  constexpr size_t kStateColumn = 3;
  constexpr size_t kInodeColumn = 9;
  constexpr std::string_view kListens = "0A";
  const std::string port = absl::StrFormat(":%04X", endpoint.port());
  const std::set<std::string> addresses = {InProcSpelling(endpoint) + port,
                                           std::string(8, '0') + port, std::string(32, '0') + port};
  std::set<std::string> sockets;
  for (const char* path : {"/proc/net/tcp", "/proc/net/tcp6"}) {
    std::ifstream table(path);
    for (std::string line; std::getline(table, line);) {
      const std::vector<std::string> row = absl::StrSplit(line, ' ', absl::SkipEmpty());
      if (row.size() <= kInodeColumn || row[kStateColumn] != kListens) continue;
      if (addresses.contains(row[kLocalColumn])) {
        sockets.insert(Concat("socket:[", row[kInodeColumn], "]"));
      }
    }
  }
  return sockets;
}

std::vector<std::string> NamesInDirectory(const std::string& path) {
  return storage::PosixFileSystem()->List(path).value_or(std::vector<std::string>());
}

// Returns the parent of `pid` if both have the same command line, because the parent is then the
// process that the user must stop. Otherwise returns `pid`.
pid_t ParentIfForked(pid_t pid) {
  const std::string status = FirstLineOf(pid, "stat");  // "12 (name) S 11 …"
  const size_t name_end = status.rfind(')');
  constexpr size_t kToParent = 4;
  if (name_end == std::string::npos || name_end + kToParent >= status.size()) return pid;
  const auto parent = static_cast<pid_t>(std::strtol(&status[name_end + kToParent], nullptr, 10));
  return FirstLineOf(parent, "cmdline") == FirstLineOf(pid, "cmdline") ? parent : pid;
}

}  // namespace

pid_t PortHolder(const Endpoint& endpoint) {
  const std::set<std::string> sockets = ListeningSockets(endpoint);
  if (sockets.empty()) return 0;
  for (const std::string& name : NamesInDirectory("/proc")) {
    const auto pid = static_cast<pid_t>(std::strtol(name.c_str(), nullptr, 10));
    if (pid <= 0) continue;
    const std::string descriptors = Concat("/proc/", pid, "/fd/");
    for (const std::string& fd : NamesInDirectory(descriptors)) {
      std::error_code ignored;
      if (sockets.contains(std::filesystem::read_symlink(descriptors + fd, ignored).string())) {
        return ParentIfForked(pid);
      }
    }
  }
  return 0;
}

std::string DescribeProcess(pid_t pid) {
  if (pid <= 0) return "another process";
  const std::string name = FirstLineOf(pid, "comm");
  return Concat("process ", pid, name.empty() ? "" : Concat(" (", OneLine(name), ")"));
}

}  // namespace tidemark::net
