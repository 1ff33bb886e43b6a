// Decides whether a message that only announces the commit index may be delayed, to go out with the
// next message to the same peer. During a stream of writes, that saves one system call here and one
// wake-up at the peer per write.
#ifndef TIDEMARK_NODE_NET_PEERS_COMMIT_NOTICE_DELAY_H_
#define TIDEMARK_NODE_NET_PEERS_COMMIT_NOTICE_DELAY_H_

#include <map>
#include <utility>

#include "common/base/time.h"
#include "node/raft/types.h"

namespace tidemark::net {

class CommitNoticeDelay {
 public:
  static constexpr Duration kMaxDelay = Duration::Millis(1);

  // Records that `peer` has forwarded a request or asked for a read index. The peer's clients are
  // waiting, so commit notices to it are not delayed for a while.
  void OnPeerRequest(Time now, const NodeId& peer) {
    times_by_peer_[peer].urgent_until = now + kUrgentPeriod;
  }
  // Returns whether to delay a commit notice. Call it for each notice that would be sent alone.
  bool ShouldDelay(Time now, const NodeId& peer) {
    PeerTimes& times = times_by_peer_[peer];
    return std::exchange(times.burst_until, now + kBurstWindow) > now && times.urgent_until <= now;
  }

 private:
  static constexpr Duration kBurstWindow = Duration::Millis(5);
  static constexpr Duration kUrgentPeriod = Duration::Millis(50);
  struct PeerTimes {
    Time urgent_until;
    Time burst_until;
  };

  std::map<NodeId, PeerTimes> times_by_peer_;
};

}  // namespace tidemark::net

#endif  // TIDEMARK_NODE_NET_PEERS_COMMIT_NOTICE_DELAY_H_
