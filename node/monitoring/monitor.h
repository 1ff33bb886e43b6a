// What operators and their tools ask a node over HTTP: health, metrics and the live page.
//
// A page may only ask the node that it came from. So that node asks the other members for their
// metrics, by notes on the links between nodes, and only while a page is open.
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

// All must outlive the Monitor.
struct Parts {
  const host::LocalNode* node = nullptr;
  const Observer* observer = nullptr;
  const net::ClientPort* clients = nullptr;
  net::PeerPort* peers = nullptr;
  const net::Security* security = nullptr;
  net::Mailbox* core = nullptr;  // for tasks
  std::string directory;         // empty: the data is in memory
  const Duration* longest_step_cpu = nullptr;
};

// For the core. The routes send tasks there.
class Monitor {
 public:
  explicit Monitor(Parts parts);

  // This object must live as long as the routes are used.
  void AddRoutes(std::vector<http::Route>* routes);
  // An empty note asks for this node's metrics. Any other has those of `peer`, or is about
  // replicas.
  void HandleNote(const NodeId& peer, const std::string& note);

 private:
  struct Heard {
    std::string metrics;            // empty: none have come
    Time asked_at = Time::Never();  // first, since they came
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
  std::map<NodeId, Heard> heard_;  // of the other members
  Time asked_at_;
  std::string own_;  // this node's metrics at that time
  ReplicaCollector replicas_;
};

}  // namespace tidemark::monitoring

#endif  // TIDEMARK_NODE_MONITORING_MONITOR_H_
