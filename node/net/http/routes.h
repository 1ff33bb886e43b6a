// What a node serves over HTTP.
#ifndef TIDEMARK_NODE_NET_HTTP_ROUTES_H_
#define TIDEMARK_NODE_NET_HTTP_ROUTES_H_

#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/time.h"
#include "node/net/clients/access.h"
#include "node/net/clients/admission.h"
#include "protocol/ids.h"

namespace tidemark::http {

class Exchange;

struct RouteTraits {
  // Health probes call a node by the name of a service, which the node cannot know.
  bool any_host = false;
  net::AdmissionClass admission = net::AdmissionClass::kOrdinary;
  bool has_events = false;
  bool has_links = false;  // to the same route
};

// openapi.json describes each route, and a test holds the two against each other.
struct Route {
  std::string_view method;  // a GET serves HEAD too
  std::string_view path;    // "{key}" at its end stands for the rest of a request's path
  net::Access access = net::Access::kAdmin;
  std::vector<std::string_view> parameters;  // all others are refused
  // Is called by all I/O threads, and must not block.
  std::function<void(Exchange*)> start;
  RouteTraits traits = {};
};

// The routes of docs/http.md that the store itself answers.
std::vector<Route> StoreRoutes();

// It does not change once the node listens.
struct Site {
  NodeId node;
  std::vector<Route> routes = StoreRoutes();
  // Without TLS, `Host` must be an IP address, localhost, or one of `hosts`.
  bool checks_host = true;
  std::vector<std::string> hosts;
  Duration max_staleness = Duration::Millis(1'000);  // of reads in a session that name none
  std::optional<Duration> stale_if_error;            // relaxes only that bound
  std::string prefix;                                // a replica's --prefix, or empty
  bool is_lazy = false;                              // a replica's --lazy
  Duration max_connection_age;                       // zero: none
};

}  // namespace tidemark::http

#endif  // TIDEMARK_NODE_NET_HTTP_ROUTES_H_
