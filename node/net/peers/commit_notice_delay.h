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

class NoticeDelay {
 public:
  static constexpr Duration kMaxDelay = Duration::Millis(1);

  // Records that `peer` has forwarded a request or asked for a read index. The peer's clients are
  // waiting, so commit notices to it are not delayed for a while.
  void Asked(Time now, const NodeId& peer) { peers_[peer].urgent_until = now + kUrgentFor; }
  // Returns whether to delay a commit notice. Call it for each notice that would be sent alone.
  bool MayWait(Time now, const NodeId& peer) {
    Times& times = peers_[peer];
    return std::exchange(times.close_until, now + kClose) > now && times.urgent_until <= now;
  }

 private:
  static constexpr Duration kClose = Duration::Millis(5);
  static constexpr Duration kUrgentFor = Duration::Millis(50);
  struct Times {
    Time urgent_until;
    Time close_until;
  };

  std::map<NodeId, Times> peers_;
};

}  // namespace tidemark::net

#endif  // TIDEMARK_NODE_NET_PEERS_COMMIT_NOTICE_DELAY_H_
