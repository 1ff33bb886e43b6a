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

class Pace {
 public:
  virtual ~Pace() = default;

  virtual Time Now() const = 0;
  // AddTo appends the descriptors that the event loop should poll. NextDue returns the time at
  // which GoOn next has work.
  virtual void AddTo(std::vector<pollfd>* fds) const = 0;
  virtual Time NextDue() const = 0;
  // Runs the events that are due. The nodes' output is then available from the cluster::World.
  virtual void GoOn() = 0;
};

// Runs the nodes in real time, with their own clocks.
class RealPace final : public Pace {
 public:
  explicit RealPace(cluster::RealWorld* world) : world_(world) {}

  Time Now() const override { return world_->Now(); }
  void AddTo(std::vector<pollfd>* fds) const override { world_->AddTo(fds); }
  Time NextDue() const override { return world_->NextDelivery(); }
  void GoOn() override;

 private:
  cluster::RealWorld* const world_;
};

// Runs the nodes in virtual time that follows real time, so that a transcript replays exactly.
// Virtual time pauses if the client is stopped or busy for long.
class VirtualPace final : public Pace {
 public:
  VirtualPace(cluster::VirtualWorld* world, SessionTranscript* transcript);

  Time Now() const override;
  // Adds nothing, since nodes produce output only when their virtual time advances.
  void AddTo(std::vector<pollfd>* /*fds*/) const override {}
  Time NextDue() const override { return world_->NextEvent(); }
  // Advances time, but stops at a node's first output, so that the client reacts at that virtual
  // time.
  void GoOn() override;

 private:
  cluster::VirtualWorld* const world_;
  SessionTranscript* const transcript_;
  Duration ahead_;  // how far the real clock is ahead of the virtual clock
};

}  // namespace tidemark::cli

#endif  // TIDEMARK_CLIENT_CLI_LOCAL_CLUSTER_CLOCK_H_
