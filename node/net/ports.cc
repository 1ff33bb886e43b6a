#include "node/net/ports.h"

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
#include "node/net/serve/network_driver.h"

namespace tidemark::net {
namespace {

using Found = absl::StatusOr<std::vector<Endpoint>>;
using Sockets = std::vector<ListeningSocket>;
using Warn = std::function<void(std::string)>;

std::future<Found> StartLookUp(EventLoop* loop, const Address& address) {
  const auto found = std::make_shared<std::promise<Found>>();
  loop->Post([=] { loop->Resolve(address, [found](Found all) { found->set_value(all); }); });
  return found->get_future();
}

absl::StatusOr<Sockets> AwaitAndListen(const Address& address, std::future<Found> found) {
  absl::StatusOr<Sockets> sockets = ListenAtAll(address, found.get());
  if (!sockets.ok()) return host::EndsWith(host::kExitNetwork, sockets.status());
  return sockets;
}

// Closes the sockets that fail `check`, with a warning. A host name's extra addresses should not
// prevent startup if its first address is acceptable.
void CloseExposed(const std::function<absl::Status(const Endpoint&)>& check, const Warn& warn,
                  Sockets* sockets) {
  std::erase_if(*sockets, [&](const ListeningSocket& one) {
    const absl::Status exposure = check(one.endpoint);
    if (exposure.ok()) return false;
    warn(Concat("an address is left out, because ", std::string(exposure.message())));
    close(one.fd);
    return true;
  });
}

// Returns an address that other machines can reach, or an empty string.
std::string PublicAddress(const Sockets& sockets) {
  for (const ListeningSocket& one : sockets) {
    if (!one.endpoint.IsLoopback()) return one.endpoint.ToString();
  }
  return "";
}

// Warns, and returns true, if a host name unexpectedly resolves only to loopback addresses.
// Debian's /etc/hosts maps the machine's name to 127.0.1.1.
bool WarnOfLoopbackName(std::string_view flag, const Address& address, const Sockets& sockets,
                        const Warn& warn) {
  const bool is_meant =
      LookUp(address, /*only_number=*/true).ok() || absl::StrContains(address.host, "localhost");
  if (is_meant || !PublicAddress(sockets).empty()) return false;
  warn(Concat(flag, " ", ToString(address), " means ", sockets.front().endpoint.ToString(),
              " here, a loopback address that no other machine can reach: name the address at "
              "which they reach this one, or correct /etc/hosts"));
  return true;
}

void WarnOfPeersElsewhere(const NetworkOptions& options, const Endpoint& own, EventLoop* loop,
                          const Warn& warn) {
  const std::string text = Concat(
      options.id, " listens for nodes only on the loopback address ", own.ToString(),
      ", but --cluster names other machines: set --peer-listen to an address that they reach");
  const auto judge = [text, warn, reported = std::make_shared<bool>()](const Found& found) {
    const bool elsewhere = found.ok() && std::ranges::none_of(*found, &Endpoint::IsLoopback);
    if (elsewhere && !std::exchange(*reported, true)) warn(text);
  };
  for (const auto& [name, address] : options.cluster) {
    if (name == options.id || IsWildcard(address.host)) continue;
    loop->Post([loop, at = address, judge] { loop->Resolve(at, judge); });
  }
}

void WarnOfOpenPorts(const ClientSide& options, const Ports& ports, const Warn& warn) {
  const SecurityOptions& security = options.security;
  for (const std::string& clients : {PublicAddress(ports.clients), PublicAddress(ports.http)}) {
    if (clients.empty() || !security.tokens.empty() || !security.clients.ca.empty()) continue;
    warn(Concat("other machines can reach ", clients, ", and ", options.id,
                " asks nobody for an access token or a certificate, so every client may do "
                "everything: use --tokens or --client-ca"));
  }
  const std::string peers = PublicAddress(ports.peers);
  if (!peers.empty() && security.peers.ca.empty()) {
    warn(Concat("other machines can reach ", peers, ", and ", options.id,
                " asks no node for a certificate, so anybody can act as one: use --peer-cert, "
                "--peer-key and --peer-ca"));
  }
}

}  // namespace

absl::StatusOr<Ports> OpenPorts(const ClientSide& options, const NetworkOptions* node,
                                const Security& security, EventLoop* loop, const Warn& warn) {
  std::future<Found> for_clients = StartLookUp(loop, options.client_listen);
  std::future<Found> for_peers;
  if (node != nullptr) for_peers = StartLookUp(loop, node->peer_listen);
  const auto clients = AwaitAndListen(options.client_listen, std::move(for_clients));
  if (!clients.ok()) return clients.status();
  const absl::StatusOr<Sockets> peers =
      node == nullptr ? absl::StatusOr<Sockets>(Sockets())
                      : AwaitAndListen(node->peer_listen, std::move(for_peers));
  if (!peers.ok()) return peers.status();
  const Endpoint& client = clients->front().endpoint;
  const Endpoint peer = peers->empty() ? Endpoint() : peers->front().endpoint;
  const absl::Status exposure = security.CheckExposure(client, peer);
  if (!exposure.ok()) return host::EndsWith(host::kExitUsage, exposure);
  Ports ports{*clients, *peers};
  CloseExposed([&](auto& one) { return security.CheckExposure(one, peer); }, warn, &ports.clients);
  CloseExposed([&](auto& one) { return security.CheckExposure(client, one); }, warn, &ports.peers);
  if (const std::optional<Address>& at = options.http_listen) {
    const auto http = AwaitAndListen(*at, StartLookUp(loop, *at));
    if (!http.ok()) return http.status();
    const auto check = [&](const Endpoint& one) { return security.CheckExposure(one, peer); };
    const absl::Status exposed = check(http->front().endpoint);
    if (!exposed.ok()) return host::EndsWith(host::kExitUsage, exposed);
    ports.http = *http;
    CloseExposed(check, warn, &ports.http);
    WarnOfLoopbackName("--http-listen", *at, ports.http, warn);
  }
  if (const std::optional<Address>& at = options.monitor_listen) {
    const auto monitor = AwaitAndListen(*at, StartLookUp(loop, *at));
    if (!monitor.ok()) return monitor.status();
    ports.monitor = *monitor;
    WarnOfLoopbackName("--monitor-listen", *at, ports.monitor, warn);
  }
  WarnOfOpenPorts(options, ports, warn);
  WarnOfLoopbackName("--client-listen", options.client_listen, ports.clients, warn);
  if (node == nullptr) return ports;
  const bool reported = WarnOfLoopbackName("--peer-listen", node->peer_listen, ports.peers, warn);
  if (!reported && PublicAddress(ports.peers).empty())
    WarnOfPeersElsewhere(*node, peer, loop, warn);
  return ports;
}

}  // namespace tidemark::net
