#include "node/commands/network/dev/port_holder.h"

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

#include "common/base/concat.h"
#include "common/posix/listening_sockets.h"
#include "common/text/one_line.h"
#include "node/storage/files/file_system.h"

namespace tidemark::net {
namespace {

std::string ReadProcFileLine(pid_t pid, std::string_view file) {
  std::ifstream input(Concat("/proc/", pid, "/", file));
  std::string line;
  std::getline(input, line);
  return line;
}

// Returns the sockets listening on `endpoint` or a wildcard, as "socket:[inode]" like the links in
// /proc/PID/fd.
std::set<std::string> ListeningSockets(const Endpoint& endpoint) {
  uint32_t address_words[4] = {};
  const bool is_ipv6 = endpoint.family() == AF_INET6;
  if (is_ipv6) {
    std::memcpy(address_words,
                &reinterpret_cast<const sockaddr_in6*>(endpoint.address())->sin6_addr, 16);
  } else {
    address_words[0] = reinterpret_cast<const sockaddr_in*>(endpoint.address())->sin_addr.s_addr;
  }
  std::set<std::string> sockets;
  for (const std::string& inode :
       ListeningSocketInodes({address_words, is_ipv6 ? 4U : 1U}, endpoint.port())) {
    sockets.insert(Concat("socket:[", inode, "]"));
  }
  return sockets;
}

std::vector<std::string> NamesInDirectory(const std::string& path) {
  return storage::PosixFileSystem()->List(path).value_or(std::vector<std::string>());
}

// Returns the parent of `pid` if both have the same command line, because the parent is then the
// process that the user must stop. Otherwise returns `pid`.
pid_t ParentIfForked(pid_t pid) {
  const std::string stat_line = ReadProcFileLine(pid, "stat");  // "12 (name) S 11 …"
  const size_t name_end = stat_line.rfind(')');
  constexpr size_t kParentPidOffset = 4;
  if (name_end == std::string::npos || name_end + kParentPidOffset >= stat_line.size()) return pid;
  const auto parent =
      static_cast<pid_t>(std::strtol(&stat_line[name_end + kParentPidOffset], nullptr, 10));
  return ReadProcFileLine(parent, "cmdline") == ReadProcFileLine(pid, "cmdline") ? parent : pid;
}

}  // namespace

pid_t FindPortHolder(const Endpoint& endpoint) {
  const std::set<std::string> sockets = ListeningSockets(endpoint);
  if (sockets.empty()) return 0;
  for (const std::string& name : NamesInDirectory("/proc")) {
    const auto pid = static_cast<pid_t>(std::strtol(name.c_str(), nullptr, 10));
    if (pid <= 0) continue;
    const std::string fd_directory = Concat("/proc/", pid, "/fd/");
    for (const std::string& fd : NamesInDirectory(fd_directory)) {
      std::error_code ignored;
      if (sockets.contains(std::filesystem::read_symlink(fd_directory + fd, ignored).string())) {
        return ParentIfForked(pid);
      }
    }
  }
  return 0;
}

std::string DescribeProcess(pid_t pid) {
  if (pid <= 0) return "another process";
  const std::string name = ReadProcFileLine(pid, "comm");
  return Concat("process ", pid, name.empty() ? "" : Concat(" (", OneLine(name), ")"));
}

}  // namespace tidemark::net
