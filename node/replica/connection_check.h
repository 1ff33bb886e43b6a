// Finds out whether one connection to an upstream reaches a leader. Each connection is tested
// separately, because a load balancer may send each to a different server.
#ifndef TIDEMARK_NODE_REPLICA_CONNECTION_CHECK_H_
#define TIDEMARK_NODE_REPLICA_CONNECTION_CHECK_H_

#include <cstdint>
#include <set>

#include "node/replica/io.h"

namespace tidemark::replica {

// Tests a connection that may not reach a leader. Each round sends a linearizable read and a ping,
// until a read succeeds. A round ends only when its ping is answered, so that a slow link or a
// pause of this process does not count as a failure.
class ConnectionCheck {
 public:
  // Starts timing a forwarded request, unless one is being timed already. If the reply is late, the
  // connection will be tested. Do not call this for long polls.
  void OnRequestForwarded(int64_t request_id, Time now);
  // Call this for each reply on the connection. Returns true if it answers one of the check's own
  // reads.
  bool HandleReply(const protocol::Reply& reply, Time now);
  // Marks this connection as the replacement of a failed one, so it stays suspect until a test read
  // succeeds.
  void MarkAsReplacement() { is_suspect_ = is_unproven_replacement_ = true; }
  bool is_unproven_replacement() const { return is_unproven_replacement_; }

  // Whether the connection is suspect and its next test is due. REQUIRES: no ping is outstanding.
  bool IsRoundDue(OutputPort* port);
  // Whether the connection has used up its test rounds without reaching a leader.
  bool HasFailed() const;
  // Records a new test of this connection, whose read has the request id `read_id`. The reply must
  // come from `cluster`, unless that is zero. The next test is due at `next_round_at`.
  void BeginRound(int64_t read_id, ClusterId cluster, Time next_round_at);

 private:
  int64_t timed_request_id_ = 0;  // the one forwarded request being timed, or 0
  Time overdue_at_;
  bool is_suspect_ = false;
  bool is_unproven_replacement_ = false;
  std::set<int64_t> pending_read_ids_;
  ClusterId expected_cluster_;
  uint32_t rounds_since_success_ = 0;  // test rounds since the last success
  Time next_round_at_;
};

}  // namespace tidemark::replica

#endif  // TIDEMARK_NODE_REPLICA_CONNECTION_CHECK_H_
