// The HTTP routes for health, metrics and the live page, shared by nodes and read replicas.
#ifndef TIDEMARK_NODE_MONITORING_PROBES_H_
#define TIDEMARK_NODE_MONITORING_PROBES_H_

#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "node/monitoring/replica_collector.h"
#include "node/net/http/exchange.h"
#include "node/net/http/routes.h"
#include "node/net/mailbox.h"
#include "node/net/security.h"
#include "protocol/ids.h"

namespace tidemark::monitoring {

enum class ReadinessKind {
  kServesReads,  // /readyz
  kIsMember,     // /readyz?member=true
};

struct ProbeHandlers {
  net::Mailbox* core_mailbox = nullptr;  // runs tasks in the server's step loop
  const net::Security* security = nullptr;
  std::string data_dir;  // empty if there is none
  std::function<void(http::Exchange*, ReadinessKind)> serve_readiness;
  std::function<std::string()> core_metrics;  // called in the step loop
  std::function<void(http::Exchange*)> serve_page_data;
  std::function<void(ReportsCallback)> collect_reports;  // called in the step loop
};

void AddProbeRoutes(const ProbeHandlers& handlers, std::vector<http::Route>* routes);

// Adds the Tidemark-Cluster and Tidemark-Leader headers, which let clients check that they reach
// the right cluster. Omits the leader if it is unknown, and both if the cluster is unknown.
void SetClusterHeaders(ClusterId cluster, const NodeId& leader, http::Exchange* exchange);
// Sends the 200 response of a successful health probe.
void RespondHealthy(std::string_view status, http::Exchange* exchange);
std::string JsonString(std::string_view text);

}  // namespace tidemark::monitoring

#endif  // TIDEMARK_NODE_MONITORING_PROBES_H_
