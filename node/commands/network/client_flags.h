// The flags of every command that serves clients: their ports, connections, TLS and access.
#ifndef TIDEMARK_NODE_COMMANDS_NETWORK_CLIENT_FLAGS_H_
#define TIDEMARK_NODE_COMMANDS_NETWORK_CLIENT_FLAGS_H_

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "common/net/address.h"
#include "common/process/cli_app.h"
#include "common/process/processors.h"
#include "node/commands/network/usage.h"
#include "node/net/clients/client_options.h"
#include "node/net/security.h"
#include "node/serve/driver.h"

namespace tidemark::net {

inline constexpr uint16_t kDefaultHttpPort = 7410;
inline constexpr uint16_t kDefaultMonitorPort = 7413;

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
void AddClientPortFlags(CLI::App* app, ClientFlags* flags);
void AddClientConnectionFlags(CLI::App* app, ClientFlags* flags);
void AddClientSecurityFlags(CLI::App* app, ClientFlags* flags);

// Converts `flags` into `options`. `name` is this process's name in replies. `own_hosts` are
// additional host names that HTTP clients may use.
Problem ToClientServingOptions(const ClientFlags& flags, const NodeId& name,
                               const std::vector<std::string>& own_hosts,
                               ClientServingOptions* options);

// Checks the certificates, access tokens and addresses as a start would, without opening a port.
// `peer_listen` is null for a read replica.
Problem CheckSecurity(const ClientServingOptions& options, const Address* peer_listen);

// Parses the value of --memory-guard. Unless that is "off", sets `options->memory_limit`, and fits
// the clients' limits to the memory. For "auto", `process_count` is how many processes share the
// machine.
Problem ApplyMemoryGuardFlag(const std::string& text, const ClientFlags& flags,
                             uint64_t non_io_threads, size_t process_count,
                             ClientServingOptions* options);

// Parses `text`, the HOST:PORT value of `flag`.
Problem ParseAddressFlag(const char* flag, const std::string& text, uint16_t default_port,
                         Address* address);

}  // namespace tidemark::net

#endif  // TIDEMARK_NODE_COMMANDS_NETWORK_CLIENT_FLAGS_H_
