// Finds out whether one connection to an upstream reaches a leader. Behind a load balancer, the
// other connections to the same address show nothing about that.
#ifndef TIDEMARK_NODE_REPLICA_CONNECTION_CHECK_H_
#define TIDEMARK_NODE_REPLICA_CONNECTION_CHECK_H_

#include <cstdint>
#include <set>

#include "node/replica/io.h"

namespace tidemark::replica {

// A connection that is in doubt gets rounds of a linearizable read and a ping, until one of the
// reads succeeds. A round ends only when its ping is answered, so that neither a slow link nor a
// pause of this process counts against the connection.
class ConnectionCheck {
 public:
  // A client's request was sent, which does not wait for a change.
  void Forwarded(int64_t request, Time now);
  // Sees each reply on the connection. Returns whether it is that to the read of a round.
  bool Take(const protocol::Reply& reply, Time now);
  // The connection takes the place of one that has failed the check.
  void MarkAsReplacement() { in_doubt_ = is_unproven_replacement_ = true; }
  bool is_unproven_replacement() const { return is_unproven_replacement_; }

  // REQUIRES: no ping is open.
  bool IsRoundDue(OutputPort* port);
  // Whether the round that is due would be one too many.
  bool HasFailed() const;
  // `read` must be answered from `cluster`, if that is known. The next round is due at `next`.
  void BeginRound(int64_t read, ClusterId cluster, Time next);

 private:
  int64_t timed_request_ = 0;  // one forwarded request at a time, while it is open
  Time overdue_at_;
  bool in_doubt_ = false;
  bool is_unproven_replacement_ = false;
  std::set<int64_t> open_reads_;
  ClusterId cluster_;
  uint32_t rounds_ = 0;  // since the last success
  Time next_round_;
};

}  // namespace tidemark::replica

#endif  // TIDEMARK_NODE_REPLICA_CONNECTION_CHECK_H_
