#include "client_cli/default_port.h"

#include <unistd.h>

#include <fstream>
#include <sstream>
#include <string>

#include "absl/strings/ascii.h"
#include "client_cli/output/printer.h"
#include "common/base/concat.h"
#include "common/net/address.h"

namespace tidemark::cli {
namespace {

// Reads /proc/net instead of connecting, to avoid contacting a server that the user did not
// specify.
bool IsDefaultPortInUse() {
  std::string port = ":";
  AppendHex(net::kClientPort, 4, &port);
  absl::AsciiStrToUpper(&port);
  for (const char* path : {"/proc/net/tcp", "/proc/net/tcp6"}) {
    std::ifstream table(path);
    std::string line;
    std::getline(table, line);  // the heading
    while (std::getline(table, line)) {
      std::string number, local, remote, state;
      std::istringstream(line) >> number >> local >> remote >> state;
      if (state != "0A") break;  // 0A means LISTEN, and those sockets come first
      if (!local.ends_with(port)) continue;
      // Match sockets bound to 127.0.0.1 or to the wildcard address.
      if (local.starts_with("0100007F") || local.find_first_not_of('0') == local.find(':')) {
        return true;
      }
    }
  }
  return false;
}

}  // namespace

void WarnOfTemporaryCluster() {
  constexpr char kNote[] = "note: this cluster is temporary, and its data ends with the client";
  constexpr char kAdvice[] = "to use the node that runs on this machine, add --connect localhost";
  const Printer out(OutputFormat::kText, /*terminal=*/false);
  if (!IsDefaultPortInUse()) return out.Hint(kNote);
  if (isatty(STDERR_FILENO) == 0) return out.Hint(Concat(kNote, "; ", kAdvice));
  out.Hint(kNote);
  out.Hint(Concat("note: ", kAdvice));
}

void AdviseIfNoNodeListens() {
  if (IsDefaultPortInUse()) return;
  PrintError(
      "no node listens on this machine: start one with `tidemark-node serve --dev`, or name your "
      "cluster with --connect");
}

}  // namespace tidemark::cli
