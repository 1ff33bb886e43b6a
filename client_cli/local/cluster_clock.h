// Advances time, real or virtual, for a local cluster.
#ifndef TIDEMARK_CLIENT_CLI_LOCAL_CLUSTER_CLOCK_H_
#define TIDEMARK_CLIENT_CLI_LOCAL_CLUSTER_CLOCK_H_

#include <poll.h>

#include <vector>

#include "client_cli/local/session_transcript.h"
#include "cluster/real_world.h"
#include "cluster/virtual_world.h"
#include "common/base/time.h"

namespace tidemark::cli {

class ClusterClock {
 public:
  virtual ~ClusterClock() = default;

  virtual Time Now() const = 0;
  // AppendPollFds appends the descriptors that the event loop should poll. NextDeadline returns the
  // time at which RunDueEvents next has work.
  virtual void AppendPollFds(std::vector<pollfd>* fds) const = 0;
  virtual Time NextDeadline() const = 0;
  // Runs the events that are due. The nodes' output is then available from the cluster::World.
  virtual void RunDueEvents() = 0;
};

// Runs the nodes in real time, with their own clocks.
class RealClusterClock final : public ClusterClock {
 public:
  explicit RealClusterClock(cluster::RealWorld* world) : world_(world) {}

  Time Now() const override { return world_->Now(); }
  void AppendPollFds(std::vector<pollfd>* fds) const override { world_->AddPollFds(fds); }
  Time NextDeadline() const override { return world_->NextDeliveryTime(); }
  void RunDueEvents() override;

 private:
  cluster::RealWorld* const world_;
};

// Runs the nodes in virtual time that follows real time, so that a transcript replays exactly.
// Virtual time pauses if the client is stopped or busy for long.
class VirtualClusterClock final : public ClusterClock {
 public:
  VirtualClusterClock(cluster::VirtualWorld* world, SessionTranscript* transcript);

  Time Now() const override;
  // Adds nothing, since nodes produce output only when their virtual time advances.
  void AppendPollFds(std::vector<pollfd>* /*fds*/) const override {}
  Time NextDeadline() const override { return world_->NextEventTime(); }
  // Advances time, but stops at a node's first output, so that the client reacts at that virtual
  // time.
  void RunDueEvents() override;

 private:
  cluster::VirtualWorld* const world_;
  SessionTranscript* const transcript_;
  Duration real_clock_lead_;  // how far the real clock is ahead of the virtual clock
};

}  // namespace tidemark::cli

#endif  // TIDEMARK_CLIENT_CLI_LOCAL_CLUSTER_CLOCK_H_
