// A node's HTTP endpoints for operators: health checks, metrics and the live page.
//
// The live page may query only the node that served it. So while a page is open, that node collects
// the other members' metrics in notes, which are text frames on the peer connections.
#ifndef TIDEMARK_NODE_MONITORING_MONITOR_H_
#define TIDEMARK_NODE_MONITORING_MONITOR_H_

#include <map>
#include <string>
#include <vector>

#include "common/base/time.h"
#include "node/host/local_node.h"
#include "node/monitoring/exposition.h"
#include "node/monitoring/observer.h"
#include "node/monitoring/replica_collector.h"
#include "node/net/clients/client_port.h"
#include "node/net/http/exchange.h"
#include "node/net/http/routes.h"
#include "node/net/mailbox.h"
#include "node/net/peers/peer_port.h"
#include "node/net/security.h"

namespace tidemark::monitoring {

// The node's components that the Monitor uses. All must outlive it.
struct Parts {
  const host::LocalNode* node = nullptr;
  const Observer* observer = nullptr;
  const net::ClientPort* clients = nullptr;
  net::PeerPort* peers = nullptr;
  const net::Security* security = nullptr;
  net::Mailbox* core = nullptr;  // runs tasks in the server's step loop
  std::string directory;         // empty: the data is in memory
  const Duration* longest_step_cpu = nullptr;
};

// Serves the monitoring endpoints. It runs in the server's step loop, to which its HTTP routes post
// tasks.
class Monitor {
 public:
  explicit Monitor(Parts parts);

  // This object must live as long as the routes are used.
  void AddRoutes(std::vector<http::Route>* routes);
  // Handles a monitoring message from `peer`: a request for metrics (an empty `note`), the peer's
  // metrics, or a request or reply about read replicas.
  void HandleNote(const NodeId& peer, const std::string& note);

 private:
  struct Heard {
    std::string metrics;            // empty until the first reply
    Time asked_at = Time::Never();  // time of the oldest unanswered request
  };

  void ServeCluster(http::Exchange* exchange);

  std::string MetricsOfCore(Exposition::Form form) const;
  std::vector<NodeId> OtherMembers() const;
  void SendNote(const NodeId& peer, std::string note) const;
  void RunAfter(Duration delay, net::Task task) const;
  void AskMembers(Time now);
  std::string ClusterJson(Time now, const std::string& own) const;

  const Parts parts_;
  const Time started_at_;
  std::map<NodeId, Heard> heard_;  // the other members' latest metrics
  Time asked_at_;
  std::string own_;  // this node's metrics as of `asked_at_`
  ReplicaCollector replicas_;
};

}  // namespace tidemark::monitoring

#endif  // TIDEMARK_NODE_MONITORING_MONITOR_H_
