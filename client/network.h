// The connections of a client to all its endpoints.
#ifndef TIDEMARK_CLIENT_NETWORK_H_
#define TIDEMARK_CLIENT_NETWORK_H_

#include <cstddef>
#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "client/client.h"
#include "client/core.h"
#include "client/endpoint_host.h"
#include "common/net/connection.h"
#include "common/tls/tls.h"

namespace tidemark::client {

// Except for Create, use a Network only in the event loop's thread. Stop that thread before
// destroying the Network.
class Network {
 public:
  // `on_line` gets the lines that arrive, and `on_event` all other events. Neither may call the
  // network. Returns InvalidArgument if an endpoint or a file in `options` cannot be used; the
  // message says why. `token_file` is read whenever a node refuses the access token.
  static absl::StatusOr<std::unique_ptr<Network>> Create(const net::IoContext& io,
                                                         const Options& options,
                                                         const std::function<void(Event)>& on_event,
                                                         const LineHandler& on_line,
                                                         const std::string& token_file = "");

  // Adds an endpoint with this address, which leads to an EndpointFound event.
  void AddHost(net::Address address);
  // Starts connecting, which leads to a Connected or Disconnected event. `link` is an endpoint, or
  // ProbeLinkOf(endpoint).
  // REQUIRES: the link's previous connection, if any, has reported Disconnected.
  void Connect(size_t link) { HostOf(link).Connect(link); }
  // Disconnect and Send work like the EndpointLink methods of the same names.
  void Disconnect(size_t link) { HostOf(link).Disconnect(link); }
  void Send(const ClientCore::Message& message) { HostOf(message.endpoint).Send(message); }

 private:
  explicit Network(std::unique_ptr<net::Tls> tls) : tls_(std::move(tls)) {}
  EndpointHost& HostOf(size_t link) { return *context_.hosts_by_endpoint.at(EndpointOf(link)); }

  const std::unique_ptr<net::Tls> tls_;  // null if the client does not use TLS
  HostContext context_;
  std::vector<std::unique_ptr<EndpointHost>> hosts_;
};

}  // namespace tidemark::client

#endif  // TIDEMARK_CLIENT_NETWORK_H_
