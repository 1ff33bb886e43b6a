#include "node/commands/network/client_flags.h"

#include <utility>

#include "CLI/CLI.hpp"
#include "common/base/concat.h"
#include "common/base/status_text.h"
#include "common/net/endpoint.h"
#include "common/process/memory.h"
#include "common/process/units.h"
#include "common/text/one_line.h"
#include "common/text/trimmed.h"
#include "node/memory/memory_reserve.h"

namespace tidemark::net {
namespace {

Problem ProblemWithClientSecurity(const SecurityOptions& security) {
  if (security.clients.certificate.empty() != security.clients.key.empty()) {
    return "--client-cert and --client-key belong together: give both or none";
  }
  const bool uses_tls = !security.clients.certificate.empty();
  // --client-ca needs TLS. Without TLS, no certificates would be checked, and every client would
  // get full access.
  if (!security.clients.ca.empty() && !uses_tls) {
    return "--client-ca needs --client-cert and --client-key: clients show certificates with TLS "
           "only";
  }
  if (!security.tokens_file.empty() && !uses_tls && !security.insecure_network) {
    return "clients cannot authenticate without TLS: --tokens needs --client-cert and --client-key";
  }
  if (!uses_tls && !security.clients.key_password.empty()) {
    return "--client-key-password-file needs --client-cert and --client-key";
  }
  return "";
}

Problem ParseStaleIfError(const std::string& text, std::optional<Duration>* age) {
  if (text == "any") *age = protocol::kAnyAge;
  if (text.empty() || text == "any") return "";
  const absl::StatusOr<uint64_t> ms = ParseQuantity(text, BaseUnit::kMilliseconds);
  if (!ms.ok() || *ms > protocol::kMaxTtlMs) {
    return Concat("--stale-if-error-ms: \"", OneLine(text, 100),
                  "\" is neither a duration up to ten years, such as 5000 or 1h, nor any",
                  RemarkOnDuration(text));
  }
  if (*ms > 0) *age = Duration::Millis(static_cast<int64_t>(*ms));
  return "";
}

// REQUIRES: `options->client_listen` and `options->http.stale_if_error` are set.
Problem ParseHttpFlags(const ClientFlags& flags, ClientServingOptions* options) {
  if (flags.http_listen.empty() && options->http.stale_if_error) {
    return "--stale-if-error-ms applies to reads over HTTP, and needs --http-listen. On the line "
           "protocol, give a request stale_if_error_ms";
  }
  if (flags.http_listen.empty()) return "";
  Problem problem = ParseAddressFlag("--http-listen", flags.http_listen, kDefaultHttpPort,
                                     &options->http_listen.emplace());
  if (!problem.empty()) return problem;
  http::HttpConfig& http_config = options->http;
  http_config.should_check_host = flags.security.clients.certificate.empty();
  http_config.allowed_hosts.push_back(options->http_listen->host);
  http_config.allowed_hosts.push_back(options->client_listen.host);
  for (const std::string& text : flags.http_hosts) {
    const std::string name(Trimmed(text));
    Address address;
    if (name == "*") {
      http_config.should_check_host = false;
    } else if (name.find_first_of("*/") != std::string::npos) {
      return Concat("--http-hosts: \"", OneLine(name, 100), "\" is neither a host's name nor *");
    } else if (problem = ParseAddressFlag("--http-hosts", name, kDefaultHttpPort, &address);
               problem.empty()) {
      http_config.allowed_hosts.push_back(address.host);
    } else {
      return problem;
    }
  }
  return "";
}

}  // namespace

void AddClientPortFlags(CLI::App* app, ClientFlags* flags) {
  app->add_option("--client-listen", flags->client_listen,
                  Concat("where to listen for clients; the port is ", kClientPort, " unless named"))
      ->type_name("HOST:PORT")
      ->capture_default_str();
  app->add_option("--http-listen", flags->http_listen,
                  Concat("where to listen for HTTP, with the same TLS and access rules as "
                         "--client-listen; the port is ",
                         kDefaultHttpPort, " unless named. Without this the node speaks no HTTP"))
      ->type_name("HOST:PORT");
  app->add_option("--monitor-listen", flags->monitor_listen,
                  Concat("where to serve only /livez, /readyz and /metrics, without TLS or access "
                         "tokens; the port is ",
                         kDefaultMonitorPort, " unless named"))
      ->type_name("HOST:PORT");
}

void AddClientConnectionFlags(CLI::App* app, ClientFlags* flags) {
  app->add_option("--http-hosts", flags->http_hosts,
                  "further names by which clients may call this node over HTTP without TLS, such "
                  "as that of a load balancer; * allows all. Other names are refused, to protect "
                  "the node from DNS rebinding")
      ->delimiter(',')
      ->type_name("NAME,…");
  app->add_option("--http-max-staleness-ms", flags->http_max_staleness_ms,
                  "the staleness bound of a read over HTTP that has a session token and names no "
                  "bound; 0 makes these reads linearizable")
      ->check(CLI::Range(int64_t{0}, int64_t{86'400'000}))
      ->capture_default_str();
  app->add_option("--http-max-connection-age-ms", flags->http_max_connection_age_ms,
                  "ask HTTP clients to reconnect when their connection's age is between half of "
                  "this time and all of it, so that a TCP load balancer can move them to new "
                  "servers. No request is cut off; 0 means never")
      ->check(CLI::Range(int64_t{0}, int64_t{86'400'000}))
      ->capture_default_str();
  app->add_option("--stale-if-error-ms", flags->stale_if_error_ms,
                  "while there is no majority, keep reporting ready, and let HTTP reads with a "
                  "session token return data up to this old. A session never gets older data than "
                  "it has seen. Off by "
                  "default, because old data may, for example, still show a user as logged in")
      ->type_name("MS|any");
  app->add_option("--io-threads", flags->io_threads,
                  "how many threads serve the connections; by default one for every two processors "
                  "that the affinity and the CPU quota allow")
      ->check(CLI::Range(size_t{1}, size_t{256}))
      ->capture_default_str();
  app->add_option(
         "--max-connections", flags->max_connections,
         Concat("how many clients may be connected; further ones are refused with error 11. "
                "Without this flag ",
                ClientOptions().max_connections, ", or fewer with TLS while memory is short"))
      ->check(CLI::Range(size_t{1}, size_t{1'000'000}));
}

void AddClientSecurityFlags(CLI::App* app, ClientFlags* flags) {
  SecurityOptions* const security = &flags->security;
  const auto add_file_option = [app](const char* name, std::string* path, const char* description) {
    app->add_option(name, *path, description)->type_name("FILE");
  };
  add_file_option(
      "--client-cert", &security->clients.certificate,
      "this node's certificate for clients, which must then use TLS. All these files are in PEM "
      "format, and are read again when they change and on SIGHUP");
  add_file_option("--client-key", &security->clients.key, "the key of --client-cert");
  add_file_option("--client-key-password-file", &security->clients.key_password,
                  "a file whose first line is the password of an encrypted --client-key");
  add_file_option(
      "--client-ca", &security->clients.ca,
      "the CA of the clients' certificates. Each certificate states its client's access: "
      "URI:tidemark:access/read, write or admin");
  add_file_option("--tokens", &security->tokens_file,
                  "tokens with which clients can authenticate (the command `token` creates them)");
  app->add_flag("--insecure-network", security->insecure_network,
                "allow connections from other machines without TLS or without authentication, and "
                "access tokens without TLS");
}

Problem ToClientServingOptions(const ClientFlags& flags, const NodeId& name,
                               const std::vector<std::string>& own_hosts,
                               ClientServingOptions* options) {
  options->id = name;
  options->http.node = name;
  options->http.allowed_hosts = own_hosts;
  options->http.max_staleness = Duration::Millis(flags.http_max_staleness_ms);
  options->http.max_connection_age = Duration::Millis(flags.http_max_connection_age_ms);
  options->io_threads = flags.io_threads;
  options->clients.node = name;
  if (flags.max_connections != 0) options->clients.max_connections = flags.max_connections;
  options->security = flags.security;
  Problem problem = ProblemWithClientSecurity(flags.security);
  if (problem.empty()) {
    problem = ParseAddressFlag("--client-listen", flags.client_listen, kClientPort,
                               &options->client_listen);
  }
  if (problem.empty()) {
    problem = ParseStaleIfError(flags.stale_if_error_ms, &options->http.stale_if_error);
  }
  if (problem.empty()) problem = ParseHttpFlags(flags, options);
  if (problem.empty() && !flags.monitor_listen.empty()) {
    problem = ParseAddressFlag("--monitor-listen", flags.monitor_listen, kDefaultMonitorPort,
                               &options->monitor_listen.emplace());
  }
  options->clients.ports.clients = options->client_listen.port;
  if (options->http_listen) options->clients.ports.http = options->http_listen->port;
  return problem;
}

Problem CheckSecurity(const ClientServingOptions& options, const Address* peer_listen) {
  const auto security = Security::Load(options.id, options.security);
  if (!security.ok()) return MessageOf(security.status());
  Problem problem;
  std::vector<std::pair<Endpoint, bool>> used_endpoints;  // endpoint, and whether it is a wildcard
  const auto look_up = [&](const Address& address) {
    const absl::StatusOr<std::vector<Endpoint>> endpoints = LookUp(address);
    if (!endpoints.ok()) {
      problem = Concat("cannot listen on ", ToString(address), ": ", MessageOf(endpoints.status()));
      return Endpoint();
    }
    const Endpoint& endpoint = endpoints->front();
    for (const auto& [used_endpoint, is_wildcard] : used_endpoints) {
      if (endpoint.port() == 0 || endpoint.port() != used_endpoint.port() ||
          endpoint.family() != used_endpoint.family()) {
        continue;
      }
      if (endpoint == used_endpoint || is_wildcard || IsWildcard(address.host)) {
        problem = Concat("two of the flags that end in -listen name port ", endpoint.port());
      }
    }
    used_endpoints.emplace_back(endpoint, IsWildcard(address.host));
    return endpoint;
  };
  const Endpoint client_endpoint = look_up(options.client_listen);
  const Endpoint http_endpoint =
      options.http_listen ? look_up(*options.http_listen) : client_endpoint;
  const Endpoint peer_endpoint = peer_listen != nullptr ? look_up(*peer_listen) : Endpoint();
  if (options.monitor_listen) look_up(*options.monitor_listen);
  if (problem.empty()) {
    problem = MessageOf((*security)->CheckExposure(client_endpoint, peer_endpoint));
  }
  if (problem.empty()) {
    problem = MessageOf((*security)->CheckExposure(http_endpoint, peer_endpoint));
  }
  return problem;
}

Problem ApplyMemoryGuardFlag(const std::string& text, const ClientFlags& flags,
                             uint64_t non_io_threads, size_t process_count,
                             ClientServingOptions* options) {
  constexpr uint64_t kMinGuardedMemoryBytes = uint64_t{16} << 20;
  if (text == "off") return "";
  const uint64_t explicit_bytes = ParseQuantity(text, BaseUnit::kBytes).value_or(0);
  if (text != "auto" && explicit_bytes < kMinGuardedMemoryBytes) {
    return Concat("--memory-guard is \"", OneLine(text, 100),
                  "\": give auto, off, or this node's memory, such as 2GiB, and at least ",
                  kMinGuardedMemoryBytes >> 20, "MiB");
  }
  options->memory_limit = [explicit_bytes, threads = options->io_threads + non_io_threads,
                           process_count] {
    return explicit_bytes != 0 ? explicit_bytes : UsableMemory(threads) / process_count;
  };
  const BufferLimits buffer_limits = BufferLimitsFor(options->memory_limit());
  options->mailbox_bytes = std::min(options->mailbox_bytes, buffer_limits.mailbox_bytes);
  options->clients.LimitBuffers(buffer_limits.client_buffer_bytes);
  if (flags.max_connections == 0 && !options->security.clients.certificate.empty()) {
    options->clients.reserved_connections = buffer_limits.tls_connections;
    options->clients.bytes_per_connection = kBusyTlsConnectionBytes;
  }
  return "";
}

Problem ParseAddressFlag(const char* flag, const std::string& text, uint16_t default_port,
                         Address* address) {
  absl::StatusOr<Address> parsed = ParseAddress(text, default_port);
  if (!parsed.ok()) return Concat(flag, ": ", std::string(parsed.status().message()));
  *address = *std::move(parsed);
  return "";
}

}  // namespace tidemark::net
