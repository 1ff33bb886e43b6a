// Metrics that are read from a node's components on demand. docs/metrics.md lists them.
#ifndef TIDEMARK_NODE_MONITORING_METRICS_H_
#define TIDEMARK_NODE_MONITORING_METRICS_H_

#include <string>

#include "common/base/time.h"
#include "node/monitoring/exposition.h"
#include "node/net/clients/client_port.h"
#include "node/net/security.h"
#include "node/server/server.h"

namespace tidemark::monitoring {

// These functions write metrics to `out`. Call them only from the server's step loop.
void ExposeServer(const server::Server& server, Time now, Exposition* out);
void ExposeInfo(const NodeId& node_id, ClusterId cluster_id, Exposition* out);
void ExposeKeys(const kv::Keyspace& keyspace, Exposition* out);
void ExposeReads(const server::ReadCounters& reads, Exposition* out);
void ExposeLink(const server::LinkStatus& link, Exposition* out);

void ExposeLongestStep(Duration cpu_time, Exposition* out);
void ExposeUptime(Duration uptime, Exposition* out);
void ExposeSecurity(const net::Security& security, Exposition* out);
void ExposeClients(const net::ClientPort& client_port, Exposition* out);

// Writes the disk, certificate and process metrics. Do not call it from the server's step loop,
// because it accesses the file system. `directory` may be empty.
void ExposeMachine(const std::string& directory, const net::Security& security, Exposition* out);

}  // namespace tidemark::monitoring

#endif  // TIDEMARK_NODE_MONITORING_METRICS_H_
