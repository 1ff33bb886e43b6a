// Runs a read replica, which clients reach over a network, and which is a client of its upstreams.
#ifndef TIDEMARK_NODE_NET_REPLICA_REPLICA_DRIVER_H_
#define TIDEMARK_NODE_NET_REPLICA_REPLICA_DRIVER_H_

#include <memory>
#include <vector>

#include "node/net/driver.h"
#include "node/net/replica/upstream_port.h"
#include "node/replica/replica.h"

namespace tidemark::net {

struct ReplicaOptions : ClientSide {
  UpstreamOptions upstreams;
  replica::Options replica;
};

class ReplicaDriver final : public Driver {
 public:
  // `signals` and `log` must outlive this object.
  ReplicaDriver(const ReplicaOptions& options, Signals* signals, logging::Log* log);
  ~ReplicaDriver() override;

 private:
  // Driver
  absl::Status StartCore() override;
  void Step() override;
  Time CoreDeadline() const override { return deadline_; }
  // Where a leader hands over, a replica signs off.
  bool MustHandOver() const override { return true; }
  bool HasHandedOver() const override { return replica_.has_signed_off(); }

  void CarryOut(replica::Output* out);

  const UpstreamOptions upstream_options_;
  replica::Replica replica_;
  std::unique_ptr<UpstreamPort> upstreams_;
  std::vector<replica::Input> inputs_;  // of the next step
  Time deadline_;
};

}  // namespace tidemark::net

#endif  // TIDEMARK_NODE_NET_REPLICA_REPLICA_DRIVER_H_
