#include "client_cli/flags/default_port.h"

#include <netinet/in.h>
#include <unistd.h>

#include <string>

#include "client_cli/output/printer.h"
#include "common/base/concat.h"
#include "common/net/address.h"
#include "common/posix/listening_sockets.h"

namespace tidemark::cli {
namespace {

// Reads /proc/net instead of connecting, to avoid contacting a server that the user did not
// specify.
bool IsDefaultPortInUse() {
  const uint32_t loopback[] = {htonl(INADDR_LOOPBACK)};
  return !ListeningSocketInodes(loopback, net::kClientPort).empty();
}

}  // namespace

void WarnOfTemporaryCluster() {
  constexpr char kNote[] = "note: this cluster is temporary, and its data ends with the client";
  constexpr char kAdvice[] = "to use the node that runs on this machine, add --connect localhost";
  const Printer out(OutputFormat::kText, /*is_interactive=*/false);
  if (!IsDefaultPortInUse()) return out.PrintHint(kNote);
  if (isatty(STDERR_FILENO) == 0) return out.PrintHint(Concat(kNote, "; ", kAdvice));
  out.PrintHint(kNote);
  out.PrintHint(Concat("note: ", kAdvice));
}

void AdviseIfNoNodeListens() {
  if (IsDefaultPortInUse()) return;
  PrintError(
      "no node listens on this machine: start one with `tidemark-node serve --dev`, or name your "
      "cluster with --connect");
}

}  // namespace tidemark::cli
