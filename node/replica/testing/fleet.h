// Clusters and read replicas in one thread, with a clock that only the test moves. All that passes
// between a replica and its upstream is written as JSON and read again.
#ifndef TIDEMARK_NODE_REPLICA_TESTING_FLEET_H_
#define TIDEMARK_NODE_REPLICA_TESTING_FLEET_H_

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "node/replica/replica.h"
#include "node/server/testing/cluster.h"

namespace tidemark::replica::testing {

class Fleet {
 public:
  using Cluster = server::testing::Cluster;
  struct ConnectionEnds {
    NodeId replica;
    NodeId upstream;
  };

  Fleet();
  ~Fleet();

  // No two nodes or replicas may have one name. Let time pass only through this object.
  Cluster& AddCluster(Cluster::Setup setup);
  // The upstreams are names of nodes and replicas.
  void Start(const Options& options);
  // Ends a node or a replica, and its connections.
  void Kill(const NodeId& name);
  // Ends all connections from and to a node or replica. Replies that are under way are lost.
  void Disconnect(const NodeId& name);

  void Advance(int64_t ms);
  // Lets time pass until `condition` is true, at most `ms`. Returns whether it is.
  bool AdvanceUntil(const std::function<bool()>& condition, int64_t ms = 30'000);
  // Sends a client's request to a node or replica, and returns its id.
  int64_t Send(const NodeId& name, protocol::ClientRequest request);
  // Returns null if the answer has not come yet.
  const protocol::Reply* FindReply(int64_t request_id) const;
  // Lets the replica make a step with this input.
  void Deliver(const NodeId& name, Input input);

  Time now() const { return now_; }
  const Replica& replica(const NodeId& name) const { return *replicas_.at(name).core; }
  // The texts of its events, one on each line.
  const std::string& log(const NodeId& name) const { return replicas_.at(name).log; }

  int64_t delay_ms = 1;      // of each message between a replica and its upstream
  int64_t bytes_per_ms = 0;  // of the replies on each connection; zero if there is no limit
  // These take no request and send no reply, but their connections stay open.
  std::set<NodeId> frozen_servers;
  std::set<NodeId> full_upstreams;     // upstreams that accept no further connection
  std::set<NodeId> denying_upstreams;  // upstreams that refuse the access token of new connections
  // Called for each request that a replica sends.
  std::function<void(const ConnectionEnds&, const protocol::ClientRequest&)> on_request;
  // Called for each reply to a replica when it is sent. It is lost if this returns false.
  std::function<bool(const ConnectionEnds&, protocol::Reply*)> on_reply;
  // While this returns true, the reply does not arrive, nor those after it on its connection.
  std::function<bool(const ConnectionEnds&, const protocol::Reply&)> should_hold_reply;

 private:
  struct RunningReplica {
    std::vector<std::string> upstreams;
    std::unique_ptr<Replica> core;
    std::vector<Input> inbox;
    Time deadline;
    std::string log;
  };
  struct Link {
    ConnectionEnds ends;
    ConnectionId connection = 0;
    std::deque<std::pair<Time, protocol::ClientRequest>> requests;
    std::deque<std::pair<Time, protocol::Reply>> replies;
    Time busy_until;
  };
  // Who has sent a request, and under which id.
  struct Sender {
    uint64_t link_id = 0;
    int64_t request_id = 0;
  };

  Cluster* ClusterOf(const NodeId& node);
  bool IsUp(const NodeId& name);
  void Tick();
  void Step(const NodeId& name);
  void OpenLink(const NodeId& name, const Connect& connect);
  std::map<uint64_t, Link>::iterator FindLink(const NodeId& name, ConnectionId connection);
  void DeliverRequest(const NodeId& name, protocol::ClientRequest request);
  void RouteReply(protocol::Reply reply);

  Time now_;
  std::deque<Cluster> clusters_;
  std::map<NodeId, Cluster*> nodes_;
  std::map<NodeId, RunningReplica> replicas_;
  std::map<uint64_t, Link> links_;
  std::map<int64_t, Sender> senders_;  // of the pending requests of replicas
  std::map<int64_t, protocol::Reply> replies_;
  uint64_t next_link_id_ = 1;
  int64_t next_request_id_ = 1;
  uint64_t next_seed_ = 1;
};

}  // namespace tidemark::replica::testing

#endif  // TIDEMARK_NODE_REPLICA_TESTING_FLEET_H_
