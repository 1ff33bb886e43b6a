// The health checks, metrics and live page of a read replica.
#ifndef TIDEMARK_NODE_MONITORING_REPLICA_MONITOR_H_
#define TIDEMARK_NODE_MONITORING_REPLICA_MONITOR_H_

#include <cstdint>
#include <functional>
#include <vector>

#include "node/monitoring/time_histogram.h"
#include "node/net/clients/client_port.h"
#include "node/net/http/routes.h"
#include "node/net/mailbox.h"
#include "node/net/security.h"
#include "node/replica/replica.h"

namespace tidemark::monitoring {

// The replica's components that its routes use. All must outlive the routes.
struct ReplicaComponents {
  NodeId name;
  const replica::Replica* replica = nullptr;
  const net::ClientPort* client_port = nullptr;
  const net::Security* security = nullptr;
  net::Mailbox* core_mailbox = nullptr;        // runs tasks in the replica's step loop
  replica::LazyReport* lazy_report = nullptr;  // null without --lazy
  const TimeHistogram* step_histogram = nullptr;
  std::function<uint64_t()> data_capacity;  // null with --memory-guard=off
  const Duration* longest_step_cpu = nullptr;
};

void AddReplicaRoutes(const ReplicaComponents& components, std::vector<http::Route>* routes);

}  // namespace tidemark::monitoring

#endif  // TIDEMARK_NODE_MONITORING_REPLICA_MONITOR_H_
