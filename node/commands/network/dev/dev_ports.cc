#include "node/commands/network/dev/dev_ports.h"

#include <unistd.h>

#include <algorithm>
#include <cstdint>
#include <limits>
#include <string>

#include "absl/cleanup/cleanup.h"
#include "absl/status/status.h"
#include "common/base/concat.h"
#include "common/net/endpoint.h"
#include "node/commands/network/dev/port_holder.h"
#include "node/host/exit_status.h"

namespace tidemark::net {
namespace {

constexpr size_t kPortStep = 10;

absl::Status InvalidPortsError(const std::string& problem) {
  return host::WithExitStatus(
      host::kExitUsage,
      absl::InvalidArgumentError(Concat(problem, ": name other ports. Each node's ports are ",
                                        kPortStep, " above those of the node before it")));
}

// Offsets the port in `*address` for node `node_index` (counted from 0), and reserves it by
// listening there.
absl::Status ReservePort(size_t node_index, Address* address,
                         std::vector<ListeningSocket>* reserved_sockets) {
  const size_t port = address->port == 0 ? 0 : address->port + node_index * kPortStep;
  if (port > std::numeric_limits<uint16_t>::max()) {
    return InvalidPortsError(Concat("there is no port ", port));
  }
  address->port = static_cast<uint16_t>(port);
  const absl::StatusOr<std::vector<Endpoint>> endpoints = LookUp(*address);
  const absl::StatusOr<std::vector<ListeningSocket>> sockets = ListenAtAll(*address, endpoints);
  if (sockets.ok()) {
    address->port = sockets->front().endpoint.port();
    reserved_sockets->append_range(*sockets);
    return absl::OkStatus();
  }
  for (const Endpoint& endpoint : endpoints.value_or(std::vector<Endpoint>())) {
    if (std::ranges::count(*reserved_sockets, endpoint, &ListeningSocket::endpoint) > 0) {
      return InvalidPortsError(Concat(endpoint.ToString(), " would be used twice"));
    }
    if (const pid_t holder = FindPortHolder(endpoint); holder != 0) {
      return host::WithExitStatus(
          host::kExitNetwork,
          absl::UnavailableError(Concat(endpoint.ToString(), " is in use by ",
                                        DescribeProcess(holder), ": stop that process first")));
    }
  }
  return host::WithExitStatus(host::kExitNetwork, sockets.status());
}

}  // namespace

bool IsLoopbackOnly(const Address& address) {
  const auto endpoints = LookUp(address, /*only_number=*/address.host != "localhost");
  return endpoints.ok() && std::ranges::all_of(*endpoints, &Endpoint::IsLoopback);
}

absl::StatusOr<std::vector<DevAddresses>> ChooseDevAddresses(const DevAddresses& first,
                                                             size_t node_count) {
  // Keep all sockets open until the function returns, so that no port is chosen twice.
  std::vector<ListeningSocket> reserved_sockets;
  const absl::Cleanup close_sockets = [&reserved_sockets] {
    for (const ListeningSocket& socket : reserved_sockets) close(socket.fd);
  };
  std::vector<DevAddresses> addresses(node_count, first);
  for (size_t i = 0; i < node_count; ++i) {
    for (Address* address : {&addresses[i].clients, &addresses[i].peers, &addresses[i].http}) {
      if (absl::Status status = ReservePort(i, address, &reserved_sockets); !status.ok()) {
        return status;
      }
    }
  }
  return addresses;
}

}  // namespace tidemark::net
