#include "node/commands/network/open_files.h"

#include <sys/resource.h>

#include <algorithm>

#include "common/base/concat.h"
#include "common/net/clock.h"
#include "node/net/peers/links/links.h"
#include "node/net/peers/peer_context.h"
#include "protocol/membership.h"

namespace tidemark::net {
namespace {

// Raises the limit of open files as far as this process may, and returns it.
size_t RaiseDescriptorLimit() {
  rlimit limit = {};
  if (getrlimit(RLIMIT_NOFILE, &limit) != 0) return 0;
  limit.rlim_cur = limit.rlim_max;
  (void)setrlimit(RLIMIT_NOFILE, &limit);
  (void)getrlimit(RLIMIT_NOFILE, &limit);
  return limit.rlim_cur;
}

// Limits on incoming connections. They leave descriptors for the node's own files, without which it
// would have to stop.
struct ConnectionLimits {
  size_t clients = 0;
  size_t peers = 0;
};
ConnectionLimits ConnectionLimitsFor(size_t max_fds, size_t io_threads, bool serves_http) {
  constexpr size_t kFdsPerThread = 4;  // descriptors of one event loop
  // The file descriptors for outgoing connections: three per peer. The reservation is capped at
  // half of all descriptors, which suffices unless the cluster is huge. Client connections beyond
  // the connection limit use it too.
  constexpr size_t kOutgoingFds = 3 * (kMaxMembers + Links::kMaxUnknownPeers);
  constexpr size_t kMiscFds = 64;  // for files and the standard streams
  constexpr size_t kMinPeers = 16;
  const size_t reserved_fds = std::min(kOutgoingFds, max_fds / 2) + kMiscFds +
                              kFdsPerThread * (io_threads + 1) +
                              (serves_http ? 2 * kMaxPendingSpares : 0);
  const size_t available_fds = max_fds - std::min(max_fds, reserved_fds);
  const size_t peers =
      std::clamp(available_fds / 4, kMinPeers, PeerOptions().max_incoming_connections);
  return {.clients = std::max<size_t>(available_fds - std::min(available_fds, peers), 1),
          .peers = peers};
}

}  // namespace

size_t FitConnectionsToOpenFiles(size_t io_threads, bool serves_http, ClientOptions* clients,
                                 logging::Log* log) {
  const ConnectionLimits limits =
      ConnectionLimitsFor(RaiseDescriptorLimit(), io_threads, serves_http);
  if (limits.clients < clients->max_connections) {
    log->Emit(Now(), {logging::Level::kWarning,
                      Concat("the limit of open files leaves room for ", limits.clients,
                             " connections of clients, not for the --max-connections of ",
                             clients->max_connections, ": raise it (ulimit -n)")});
    clients->max_connections = limits.clients;
  }
  return limits.peers;
}

}  // namespace tidemark::net
