// The HTTP routes and settings of a node.
#ifndef TIDEMARK_NODE_NET_HTTP_ROUTES_H_
#define TIDEMARK_NODE_NET_HTTP_ROUTES_H_

#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/time.h"
#include "node/net/access/access.h"
#include "node/net/access/admission.h"
#include "protocol/ids.h"

namespace tidemark::http {

class Exchange;

struct RouteTraits {
  // Skip the Host check. Health probes may address a node by a service name that it cannot know.
  bool allows_any_host = false;
  net::AdmissionClass admission = net::AdmissionClass::kOrdinary;
  bool supports_events = false;
  bool has_links = false;  // responses contain links to this same route
};

// One HTTP endpoint. A test checks that it agrees with its description in openapi.json.
struct Route {
  std::string_view method;  // a GET route also serves HEAD
  std::string_view path;    // a trailing "{key}" matches the rest of the path
  net::Access access = net::Access::kAdmin;
  std::vector<std::string_view> parameters;  // the allowed query parameters
  // Called from any I/O thread, and must not block.
  std::function<void(Exchange*)> handler;
  RouteTraits traits = {};
};

// Returns the key-value store's routes (docs/http.md).
std::vector<Route> StoreRoutes();

// The configuration of an HTTP port. It is immutable once the node listens.
struct HttpConfig {
  NodeId node;
  std::vector<Route> routes = StoreRoutes();
  // Whether `Host` must be an IP address, localhost, or one of `allowed_hosts`. Used without TLS,
  // against DNS rebinding.
  bool should_check_host = true;
  std::vector<std::string> allowed_hosts;
  // The default staleness bound for reads with a session token.
  Duration max_staleness = Duration::Millis(1'000);
  // The default for stale_if_error_ms. It applies only to reads that name no staleness bound.
  std::optional<Duration> stale_if_error;
  std::string prefix;           // a replica's --prefix, or empty
  bool is_lazy = false;         // a replica's --lazy
  Duration max_connection_age;  // zero: unlimited
};

}  // namespace tidemark::http

#endif  // TIDEMARK_NODE_NET_HTTP_ROUTES_H_
