// How time passes for a cluster that the client has started on this machine.
#ifndef TIDEMARK_CLIENT_CLI_LOCAL_PACE_H_
#define TIDEMARK_CLIENT_CLI_LOCAL_PACE_H_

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
  // See Background.
  virtual void AddTo(std::vector<pollfd>* fds) const = 0;
  virtual Time NextDue() const = 0;
  // Does what is due. What the nodes say then can be taken from the world.
  virtual void GoOn() = 0;
};

// The nodes have clocks of their own.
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

// The nodes' time is virtual and keeps pace with the real one, so that a transcript of the session
// replays exactly. If the client was stopped or busy for long, their time has stood still too.
class VirtualPace final : public Pace {
 public:
  VirtualPace(cluster::VirtualWorld* world, SessionTranscript* transcript);

  Time Now() const override;
  // Nodes speak only when their time goes on.
  void AddTo(std::vector<pollfd>* /*fds*/) const override {}
  Time NextDue() const override { return world_->NextEvent(); }
  // Stops when a node says something, so that the client can react to it at that time.
  void GoOn() override;

 private:
  cluster::VirtualWorld* const world_;
  SessionTranscript* const transcript_;
  Duration ahead_;  // by how much the real clock is ahead of the nodes'
};

}  // namespace tidemark::cli

#endif  // TIDEMARK_CLIENT_CLI_LOCAL_PACE_H_
