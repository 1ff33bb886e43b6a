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
  // The core and the disk need processors too, and within one thread a request costs least.
  size_t io_threads = std::min<size_t>((UsableProcessors() + 1) / 2, 16);
  size_t max_connections = 0;  // zero if the flag is not given
  SecurityOptions security;    // the flags here leave its part for peers empty
};

// Each adds some flags to `app`, in its current group. `flags` must outlive it.
void DescribeClientPorts(CLI::App* app, ClientFlags* flags);
void DescribeClientConnections(CLI::App* app, ClientFlags* flags);
void DescribeClientSecurity(CLI::App* app, ClientFlags* flags);

// `name` is this process's name in replies. `own_hosts` are further names by which clients may call
// it over HTTP.
Problem ToClientSide(const ClientFlags& flags, const NodeId& name,
                     const std::vector<std::string>& own_hosts, ClientSide* side);

// Finds what a start would refuse in the certificates, the access tokens and the addresses, without
// opening a port. `peer_listen` is null for a read replica.
Problem CheckSecurity(const ClientSide& side, const Address* peer_listen);

// Parses the value of --memory-guard. Unless that is "off", sets `side->memory`, and fits the
// clients' limits to the memory. For "auto", `processes` is how many processes share the machine.
Problem SetMemory(const std::string& text, const ClientFlags& flags, uint64_t threads_beside_io,
                  size_t processes, ClientSide* side);

// Parses the value of `flag`, in which `port` is the default.
Problem ParseListen(const char* flag, const std::string& text, uint16_t port, Address* address);

}  // namespace tidemark::net

#endif  // TIDEMARK_NODE_NET_COMMAND_CLIENT_FLAGS_H_
