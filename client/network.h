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
#include "client/endpoint_link.h"
#include "common/net/connection.h"
#include "common/tls/tls.h"

namespace tidemark::client {

// For the loop's thread only, except for Create. That thread must have been stopped when the
// network is destroyed.
class Network {
 public:
  // `on_event` must not call the network. Returns InvalidArgument if an endpoint or a file in
  // `options` cannot be used; the message says why.
  static absl::StatusOr<std::unique_ptr<Network>> Create(
      const net::IoContext& io, const Options& options, const std::function<void(Event)>& on_event);

  // Work as those of EndpointLink.
  void Connect(size_t endpoint) { links_.at(endpoint)->Connect(); }
  void Disconnect(size_t endpoint) { links_.at(endpoint)->Disconnect(); }
  void Send(size_t endpoint, const std::string& body) { links_.at(endpoint)->Send(body); }

 private:
  explicit Network(std::unique_ptr<net::Tls> tls) : tls_(std::move(tls)) {}

  const std::unique_ptr<net::Tls> tls_;               // may be null
  std::vector<std::unique_ptr<EndpointLink>> links_;  // by endpoint
};

}  // namespace tidemark::client

#endif  // TIDEMARK_CLIENT_NETWORK_H_
