#include "node/net/dev/dev_ports.h"

#include <unistd.h>

#include <algorithm>
#include <cstdint>
#include <limits>
#include <string>

#include "absl/cleanup/cleanup.h"
#include "absl/status/status.h"
#include "common/base/concat.h"
#include "common/net/endpoint.h"
#include "node/host/exit_status.h"
#include "node/net/dev/port_holder.h"

namespace tidemark::net {
namespace {

constexpr size_t kPortStep = 10;

absl::Status WrongPorts(const std::string& what) {
  return host::EndsWith(host::kExitUsage, absl::InvalidArgumentError(Concat(
                                              what, ": name other ports. Each node's ports are ",
                                              kPortStep, " above those of the node before it")));
}

// Offsets the port in `*address` for node `number` (counted from 0), and reserves it by listening
// there.
absl::Status Reserve(size_t number, Address* address, std::vector<ListeningSocket>* reserved) {
  const size_t port = address->port == 0 ? 0 : address->port + number * kPortStep;
  if (port > std::numeric_limits<uint16_t>::max()) {
    return WrongPorts(Concat("there is no port ", port));
  }
  address->port = static_cast<uint16_t>(port);
  const absl::StatusOr<std::vector<Endpoint>> endpoints = LookUp(*address);
  const absl::StatusOr<std::vector<ListeningSocket>> sockets = ListenAtAll(*address, endpoints);
  if (sockets.ok()) {
    address->port = sockets->front().endpoint.port();
    reserved->insert(reserved->end(), sockets->begin(), sockets->end());
    return absl::OkStatus();
  }
  for (const Endpoint& endpoint : endpoints.value_or(std::vector<Endpoint>())) {
    if (std::ranges::count(*reserved, endpoint, &ListeningSocket::endpoint) > 0) {
      return WrongPorts(Concat(endpoint.ToString(), " would be used twice"));
    }
    if (const pid_t holder = PortHolder(endpoint); holder != 0) {
      return host::EndsWith(
          host::kExitNetwork,
          absl::UnavailableError(Concat(endpoint.ToString(), " is in use by ",
                                        DescribeProcess(holder), ": stop that process first")));
    }
  }
  return host::EndsWith(host::kExitNetwork, sockets.status());
}

}  // namespace

bool IsLoopbackOnly(const Address& address) {
  const auto endpoints = LookUp(address, /*only_number=*/address.host != "localhost");
  return endpoints.ok() && std::ranges::all_of(*endpoints, &Endpoint::IsLoopback);
}

absl::StatusOr<std::vector<DevAddresses>> ChooseDevAddresses(const DevAddresses& first,
                                                             size_t nodes) {
  // Keep all sockets open until the function returns, so that no port is chosen twice.
  std::vector<ListeningSocket> reserved;
  const absl::Cleanup release = [&reserved] {
    for (const ListeningSocket& socket : reserved) close(socket.fd);
  };
  std::vector<DevAddresses> all(nodes, first);
  for (size_t i = 0; i < nodes; ++i) {
    for (Address* address : {&all[i].clients, &all[i].peers, &all[i].http}) {
      if (absl::Status status = Reserve(i, address, &reserved); !status.ok()) return status;
    }
  }
  return all;
}

}  // namespace tidemark::net
