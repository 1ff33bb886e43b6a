#include "common/posix/listening_sockets.h"

#include <fstream>
#include <set>

#include "absl/strings/str_format.h"
#include "absl/strings/str_split.h"

namespace tidemark {

std::vector<std::string> ListeningSocketInodes(std::span<const uint32_t> ip, uint16_t port) {
  constexpr size_t kLocalColumn = 1;
  constexpr size_t kStateColumn = 3;
  constexpr size_t kInodeColumn = 9;
  constexpr char kListens[] = "0A";
  std::string ip_text;
  for (const uint32_t word : ip) ip_text += absl::StrFormat("%08X", word);
  const std::string port_text = absl::StrFormat(":%04X", port);
  const std::set<std::string> addresses = {ip_text + port_text, std::string(8, '0') + port_text,
                                           std::string(32, '0') + port_text};
  std::vector<std::string> inodes;
  for (const char* path : {"/proc/net/tcp", "/proc/net/tcp6"}) {
    std::ifstream table(path);
    std::string line;
    std::getline(table, line);  // the heading
    while (std::getline(table, line)) {
      const std::vector<std::string> row = absl::StrSplit(line, ' ', absl::SkipEmpty());
      // The listening sockets come first, and there may be very many others.
      if (row.size() <= kInodeColumn || row[kStateColumn] != kListens) break;
      if (addresses.contains(row[kLocalColumn])) inodes.push_back(row[kInodeColumn]);
    }
  }
  return inodes;
}

}  // namespace tidemark
