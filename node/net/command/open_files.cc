#include "node/net/command/open_files.h"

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
ConnectionLimits LimitsFor(size_t descriptors, size_t io_threads, bool serves_http) {
  constexpr size_t kPerThread = 4;  // descriptors of one event loop
  // The file descriptors for outgoing connections: three per peer. The reservation is capped at
  // half of all descriptors, which suffices unless the cluster is huge. Client connections beyond
  // the connection limit use it too.
  constexpr size_t kToOthers = 3 * (kMaxMembers + Links::kMaxStrangers);
  constexpr size_t kForTheRest = 64;  // for files and the standard streams
  constexpr size_t kMinPeers = 16;
  const size_t reserved = std::min(kToOthers, descriptors / 2) + kForTheRest +
                          kPerThread * (io_threads + 1) + (serves_http ? 2 * kPendingSpares : 0);
  const size_t left = descriptors - std::min(descriptors, reserved);
  const size_t peers = std::clamp(left / 4, kMinPeers, PeerOptions().max_incoming);
  return {.clients = std::max<size_t>(left - std::min(left, peers), 1), .peers = peers};
}

}  // namespace

size_t FitConnectionsToOpenFiles(size_t io_threads, bool serves_http, ClientOptions* clients,
                                 logging::Log* log) {
  const ConnectionLimits free_space = LimitsFor(RaiseDescriptorLimit(), io_threads, serves_http);
  if (free_space.clients < clients->max_connections) {
    log->Emit(Now(), {logging::Level::kWarning,
                      Concat("the limit of open files leaves room for ", free_space.clients,
                             " connections of clients, not for the --max-connections of ",
                             clients->max_connections, ": raise it (ulimit -n)")});
    clients->max_connections = free_space.clients;
  }
  return free_space.peers;
}

}  // namespace tidemark::net
