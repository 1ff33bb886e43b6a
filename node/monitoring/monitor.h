// A node's HTTP endpoints for operators: health checks, metrics and the live page.
//
// The live page may query only the node that served it. So while a page is open, that node collects
// the other members' metrics and checks in notes, which are text frames on the peer connections.
#ifndef TIDEMARK_NODE_MONITORING_MONITOR_H_
#define TIDEMARK_NODE_MONITORING_MONITOR_H_

#include <functional>
#include <string>
#include <vector>

#include "common/base/time.h"
#include "node/host/local_node.h"
#include "node/monitoring/cluster_view.h"
#include "node/monitoring/exposition.h"
#include "node/monitoring/metrics_observer.h"
#include "node/monitoring/replica_collector.h"
#include "node/monitoring/self_check.h"
#include "node/net/clients/client_port.h"
#include "node/net/http/exchange.h"
#include "node/net/http/routes.h"
#include "node/net/mailbox.h"
#include "node/net/peers/peer_port.h"
#include "node/net/security.h"

namespace tidemark::monitoring {

// The node's components that the Monitor uses. All must outlive it.
struct NodeComponents {
  const host::LocalNode* node = nullptr;
  const MetricsObserver* observer = nullptr;
  const net::ClientPort* client_port = nullptr;
  net::PeerPort* peer_port = nullptr;
  const net::Security* security = nullptr;
  net::Mailbox* core_mailbox = nullptr;  // runs tasks in the server's step loop
  std::string data_dir;                  // empty: the data is in memory
  const Duration* longest_step_cpu = nullptr;
};

// Serves the monitoring endpoints. It runs in the server's step loop, to which its HTTP routes post
// tasks.
class Monitor {
 public:
  explicit Monitor(NodeComponents components);

  // This object must live as long as the routes are used.
  void AddRoutes(std::vector<http::Route>* routes);
  // Handles a monitoring message from `peer`: a request for metrics (an empty `note`), the peer's
  // metrics, or a request or reply about read replicas.
  void HandleNote(const NodeId& peer, const std::string& note);
  SelfCheck& self_check() { return self_check_; }

 private:
  void ServeLivePageData(http::Exchange* exchange);

  std::string CoreMetrics(Exposition::Form form) const;
  std::vector<NodeId> OtherMembers() const;
  void SendNote(const NodeId& peer, std::string note) const;
  void RunAfter(Duration delay, net::Task task) const;
  void RequestMemberMetrics(Time now);
  std::string ReadBlockedReason() const;
  // Checks this node, and calls `on_done` with the note that answers a request for metrics.
  void BuildMetricsNote(std::function<void(std::string)> on_done);
  void RecordMetricsNote(const NodeId& member, std::string note);

  const NodeComponents components_;
  ClusterView view_;
  Time next_metrics_request_at_;
  Time view_expires_at_;  // when `view_` is too old to be shown
  SelfCheck self_check_;
  ReplicaCollector replica_collector_;
};

}  // namespace tidemark::monitoring

#endif  // TIDEMARK_NODE_MONITORING_MONITOR_H_
