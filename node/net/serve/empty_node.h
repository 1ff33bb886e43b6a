// Looks after a node that has no data yet. Decides whether it may still bootstrap a cluster, and
// tells the operator what the node waits for. A step may restart the server, so no reference to the
// server is kept.
#ifndef TIDEMARK_NODE_NET_SERVE_EMPTY_NODE_H_
#define TIDEMARK_NODE_NET_SERVE_EMPTY_NODE_H_

#include <string>
#include <vector>

#include "node/logging/log.h"
#include "node/net/peers/links/links.h"
#include "node/net/serve/bootstrap_deadline.h"
#include "node/net/serve/network_options.h"
#include "node/raft/raft.h"
#include "node/server/events.h"

namespace tidemark::net {

class EmptyNode {
 public:
  // The arguments must outlive this object.
  EmptyNode(const NetworkOptions* options, logging::Log* log) : options_(*options), log_(log) {}

  // Call once the storage is open. Returns the server's options, with the bootstrap disabled if its
  // deadline has passed.
  server::Options Opened(bool is_empty, bool had_data);
  // Call once the server exists.
  void Started(Time now);
  // Removes the messages of a late bootstrap from `inputs`. REQUIRES: the log is empty.
  void BeforeStep(const raft::Raft& raft, const Links& links, std::vector<server::Input>* inputs);
  // At report_at(), logs why the node is still waiting, such as which nodes its bootstrap lacks.
  void Report(Time now, const raft::Raft& raft, const Links& links);
  Time report_at() const { return report_at_; }

  const BootstrapDeadline& deadline() const { return deadline_; }
  // Returns whether the event must not be logged, because its message would wrongly blame the
  // network.
  bool Hides(const server::Event& event) const;
  // Adds advice on flags to an error, because the server does not know the flags.
  void Advise(const raft::Raft& raft, bool had_data, protocol::Error* error) const;

 private:
  // Returns whether a node of an existing cluster has contacted this node, which therefore no
  // longer bootstraps. If that cluster has no leader, this node gets no data.
  bool HasGivenUpBootstrap(const raft::Raft& raft) const;
  void Log(logging::Level level, std::string text);

  const NetworkOptions& options_;
  logging::Log* const log_;
  BootstrapDeadline deadline_{options_.bootstrap_until};
  bool reports_ = false;     // whether Report is ever due
  bool bootstraps_ = false;  // whether the node still tries to bootstrap a cluster
  bool not_added_ = false;   // the peers' cluster does not list this node
  NodeId heard_member_;      // the last member of a cluster that contacted this node
  Time started_at_;
  Time report_at_ = Time::Never();
};

}  // namespace tidemark::net

#endif  // TIDEMARK_NODE_NET_SERVE_EMPTY_NODE_H_
