#include "node/serve/ports.h"

#include <unistd.h>

#include <algorithm>
#include <future>
#include <memory>
#include <optional>
#include <string_view>
#include <utility>

#include "absl/strings/match.h"
#include "common/base/concat.h"
#include "node/host/exit_status.h"
#include "node/serve/network_driver.h"

namespace tidemark::net {
namespace {

using LookUpResult = absl::StatusOr<std::vector<Endpoint>>;
using Sockets = std::vector<ListeningSocket>;
using WarningCallback = std::function<void(std::string)>;

std::future<LookUpResult> StartLookUp(EventLoop* loop, const Address& address) {
  const auto promise = std::make_shared<std::promise<LookUpResult>>();
  loop->Post([=] {
    loop->Resolve(address, [promise](LookUpResult result) { promise->set_value(result); });
  });
  return promise->get_future();
}

absl::StatusOr<Sockets> AwaitAndListen(const Address& address, std::future<LookUpResult> lookup) {
  absl::StatusOr<Sockets> sockets = ListenAtAll(address, lookup.get());
  if (!sockets.ok()) return host::WithExitStatus(host::kExitNetwork, sockets.status());
  return sockets;
}

// Closes the sockets that fail `check_exposure`, with a warning. A host name's extra addresses
// should not prevent startup if its first address is acceptable.
void CloseExposedSockets(const std::function<absl::Status(const Endpoint&)>& check_exposure,
                         const WarningCallback& warn, Sockets* sockets) {
  std::erase_if(*sockets, [&](const ListeningSocket& socket) {
    const absl::Status exposure = check_exposure(socket.endpoint);
    if (exposure.ok()) return false;
    warn(Concat("an address is left out, because ", std::string(exposure.message())));
    close(socket.fd);
    return true;
  });
}

// Returns an address that other machines can reach, or an empty string.
std::string FindPublicAddress(const Sockets& sockets) {
  for (const ListeningSocket& socket : sockets) {
    if (!socket.endpoint.IsLoopback()) return socket.endpoint.ToString();
  }
  return "";
}

// Warns, and returns true, if a host name unexpectedly resolves only to loopback addresses.
// Debian's /etc/hosts maps the machine's name to 127.0.1.1.
bool WarnIfNameIsLoopback(std::string_view flag, const Address& address, const Sockets& sockets,
                          const WarningCallback& warn) {
  const bool is_intentional =
      LookUp(address, /*only_number=*/true).ok() || absl::StrContains(address.host, "localhost");
  if (is_intentional || !FindPublicAddress(sockets).empty()) return false;
  warn(Concat(flag, " ", ToString(address), " means ", sockets.front().endpoint.ToString(),
              " here, a loopback address that no other machine can reach: name the address at "
              "which they reach this one, or correct /etc/hosts"));
  return true;
}

void WarnIfPeersAreRemote(const NetworkOptions& options, const Endpoint& own_endpoint,
                          EventLoop* loop, const WarningCallback& warn) {
  const std::string text = Concat(
      options.id, " listens for nodes only on the loopback address ", own_endpoint.ToString(),
      ", but --cluster names other machines: set --peer-listen to an address that they reach");
  const auto warn_if_remote =
      [text, warn, has_warned = std::make_shared<bool>()](const LookUpResult& endpoints) {
        const bool is_remote =
            endpoints.ok() && std::ranges::none_of(*endpoints, &Endpoint::IsLoopback);
        if (is_remote && !std::exchange(*has_warned, true)) warn(text);
      };
  for (const auto& [name, address] : options.cluster) {
    if (name == options.id || IsWildcard(address.host)) continue;
    loop->Post([loop, peer_address = address, warn_if_remote] {
      loop->Resolve(peer_address, warn_if_remote);
    });
  }
}

void WarnIfUnauthenticated(const ClientServingOptions& options, const Ports& ports,
                           const WarningCallback& warn) {
  const SecurityOptions& security = options.security;
  for (const std::string& client_address :
       {FindPublicAddress(ports.clients), FindPublicAddress(ports.http)}) {
    if (client_address.empty() || !security.tokens_file.empty() || !security.clients.ca.empty()) {
      continue;
    }
    warn(Concat("other machines can reach ", client_address, ", and ", options.id,
                " asks nobody for an access token or a certificate, so every client may do "
                "everything: use --tokens or --client-ca"));
  }
  const std::string peer_address = FindPublicAddress(ports.peers);
  if (!peer_address.empty() && security.peers.ca.empty()) {
    warn(Concat("other machines can reach ", peer_address, ", and ", options.id,
                " asks no node for a certificate, so anybody can act as one: use --peer-cert, "
                "--peer-key and --peer-ca"));
  }
}

}  // namespace

absl::StatusOr<Ports> OpenPorts(const ClientServingOptions& options,
                                const NetworkOptions* node_options, const Security& security,
                                EventLoop* loop, const WarningCallback& warn) {
  std::future<LookUpResult> client_lookup = StartLookUp(loop, options.client_listen);
  std::future<LookUpResult> peer_lookup;
  if (node_options != nullptr) peer_lookup = StartLookUp(loop, node_options->peer_listen);
  const auto client_sockets = AwaitAndListen(options.client_listen, std::move(client_lookup));
  if (!client_sockets.ok()) return client_sockets.status();
  const absl::StatusOr<Sockets> peer_sockets =
      node_options == nullptr ? absl::StatusOr<Sockets>(Sockets())
                              : AwaitAndListen(node_options->peer_listen, std::move(peer_lookup));
  if (!peer_sockets.ok()) return peer_sockets.status();
  const Endpoint& client_endpoint = client_sockets->front().endpoint;
  const Endpoint peer_endpoint =
      peer_sockets->empty() ? Endpoint() : peer_sockets->front().endpoint;
  const absl::Status exposure = security.CheckExposure(client_endpoint, peer_endpoint);
  if (!exposure.ok()) return host::WithExitStatus(host::kExitUsage, exposure);
  Ports ports{*client_sockets, *peer_sockets};
  CloseExposedSockets(
      [&](auto& endpoint) { return security.CheckExposure(endpoint, peer_endpoint); }, warn,
      &ports.clients);
  CloseExposedSockets(
      [&](auto& endpoint) { return security.CheckExposure(client_endpoint, endpoint); }, warn,
      &ports.peers);
  if (const std::optional<Address>& listen_address = options.http_listen) {
    const auto http_sockets = AwaitAndListen(*listen_address, StartLookUp(loop, *listen_address));
    if (!http_sockets.ok()) return http_sockets.status();
    const auto check_exposure = [&](const Endpoint& endpoint) {
      return security.CheckExposure(endpoint, peer_endpoint);
    };
    const absl::Status http_exposure = check_exposure(http_sockets->front().endpoint);
    if (!http_exposure.ok()) return host::WithExitStatus(host::kExitUsage, http_exposure);
    ports.http = *http_sockets;
    CloseExposedSockets(check_exposure, warn, &ports.http);
    WarnIfNameIsLoopback("--http-listen", *listen_address, ports.http, warn);
  }
  if (const std::optional<Address>& listen_address = options.monitor_listen) {
    const auto monitor_sockets =
        AwaitAndListen(*listen_address, StartLookUp(loop, *listen_address));
    if (!monitor_sockets.ok()) return monitor_sockets.status();
    ports.monitor = *monitor_sockets;
    WarnIfNameIsLoopback("--monitor-listen", *listen_address, ports.monitor, warn);
  }
  WarnIfUnauthenticated(options, ports, warn);
  WarnIfNameIsLoopback("--client-listen", options.client_listen, ports.clients, warn);
  if (node_options == nullptr) return ports;
  const bool has_warned =
      WarnIfNameIsLoopback("--peer-listen", node_options->peer_listen, ports.peers, warn);
  if (!has_warned && FindPublicAddress(ports.peers).empty()) {
    WarnIfPeersAreRemote(*node_options, peer_endpoint, loop, warn);
  }
  return ports;
}

}  // namespace tidemark::net
