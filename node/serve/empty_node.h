// Looks after a node that has no data yet. Decides whether it may still bootstrap a cluster, and
// tells the operator what the node waits for. A step may restart the server, so no reference to the
// server is kept.
#ifndef TIDEMARK_NODE_SERVE_EMPTY_NODE_H_
#define TIDEMARK_NODE_SERVE_EMPTY_NODE_H_

#include <string>
#include <vector>

#include "node/logging/log.h"
#include "node/net/peers/links/links.h"
#include "node/raft/raft.h"
#include "node/serve/bootstrap_deadline.h"
#include "node/serve/network_options.h"
#include "node/server/events.h"

namespace tidemark::net {

class EmptyNode {
 public:
  // The arguments must outlive this object.
  EmptyNode(const NetworkOptions* options, logging::Log* log) : options_(*options), logger_(log) {}

  // Call once the storage is open. Returns the server's options, with the bootstrap disabled if its
  // deadline has passed.
  server::Options OnStorageOpened(bool is_empty, bool had_former_data);
  // Call once the server exists.
  void OnServerStarted(Time now);
  // Removes the messages of a late bootstrap from `inputs`. REQUIRES: the log is empty.
  void BeforeStep(const raft::Raft& raft, const Links& links, std::vector<server::Input>* inputs);
  // At next_report_at(), logs why the node is still waiting, such as which nodes its bootstrap
  // lacks.
  void ReportWaiting(Time now, const raft::Raft& raft, const Links& links);
  Time next_report_at() const { return next_report_at_; }

  const BootstrapDeadline& bootstrap_deadline() const { return bootstrap_deadline_; }
  // Returns whether the event must not be logged, because its message would wrongly blame the
  // network.
  bool ShouldSuppress(const server::Event& event) const;
  // Adds advice on flags to an error, because the server does not know the flags.
  void AddAdvice(const raft::Raft& raft, bool had_former_data, protocol::Error* error) const;

 private:
  // Returns whether a node of an existing cluster has contacted this node, which therefore no
  // longer bootstraps. If that cluster has no leader, this node gets no data.
  bool HasGivenUpBootstrap(const raft::Raft& raft) const;
  void Log(logging::Level level, std::string text);

  const NetworkOptions& options_;
  logging::Log* const logger_;
  BootstrapDeadline bootstrap_deadline_{options_.bootstrap_until};
  bool should_report_ = false;     // whether ReportWaiting is ever due
  bool is_bootstrapping_ = false;  // whether the node still tries to bootstrap a cluster
  bool is_unlisted_ = false;       // the peers' cluster does not list this node
  NodeId last_contacting_member_;  // the last member of a cluster that contacted this node
  Time started_at_;
  Time next_report_at_ = Time::Never();
};

}  // namespace tidemark::net

#endif  // TIDEMARK_NODE_SERVE_EMPTY_NODE_H_
