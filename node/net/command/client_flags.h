// The flags of every command that serves clients: their ports, connections, TLS and access.
#ifndef TIDEMARK_NODE_NET_COMMAND_CLIENT_FLAGS_H_
#define TIDEMARK_NODE_NET_COMMAND_CLIENT_FLAGS_H_

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "common/net/address.h"
#include "common/process/cli_app.h"
#include "common/process/processors.h"
#include "node/net/clients/client_options.h"
#include "node/net/command/usage.h"
#include "node/net/driver.h"
#include "node/net/security.h"

namespace tidemark::net {

inline constexpr uint16_t kHttpPort = 7410;
inline constexpr uint16_t kMonitorPort = 7413;

struct ClientFlags {
  std::string client_listen = "127.0.0.1";
  std::string http_listen;
  std::string monitor_listen;
  std::vector<std::string> http_hosts;
  int64_t http_max_staleness_ms = 1'000;
  int64_t http_max_connection_age_ms = 0;
  std::string stale_if_error_ms;  // a duration, "any", or empty
  // By default, use half of the processors for I/O threads. The server's main loop and the disk
  // need processors too, and a request is cheapest when it stays in one thread.
  size_t io_threads = std::min<size_t>((UsableProcessors() + 1) / 2, 16);
  size_t max_connections = 0;  // zero if the flag is not given
  SecurityOptions security;    // the client flags do not set its peer fields
};

// Each function adds flags to `app`'s current group. `flags` must outlive `app`.
void DescribeClientPorts(CLI::App* app, ClientFlags* flags);
void DescribeClientConnections(CLI::App* app, ClientFlags* flags);
void DescribeClientSecurity(CLI::App* app, ClientFlags* flags);

// Converts `flags` into `side`. `name` is this process's name in replies. `own_hosts` are
// additional host names that HTTP clients may use.
Problem ToClientSide(const ClientFlags& flags, const NodeId& name,
                     const std::vector<std::string>& own_hosts, ClientSide* side);

// Checks the certificates, access tokens and addresses as a start would, without opening a port.
// `peer_listen` is null for a read replica.
Problem CheckSecurity(const ClientSide& side, const Address* peer_listen);

// Parses the value of --memory-guard. Unless that is "off", sets `side->memory`, and fits the
// clients' limits to the memory. For "auto", `processes` is how many processes share the machine.
Problem SetMemory(const std::string& text, const ClientFlags& flags, uint64_t threads_beside_io,
                  size_t processes, ClientSide* side);

// Parses `text`, the HOST:PORT value of `flag`. `port` is the default port.
Problem ParseListen(const char* flag, const std::string& text, uint16_t port, Address* address);

}  // namespace tidemark::net

#endif  // TIDEMARK_NODE_NET_COMMAND_CLIENT_FLAGS_H_
