// Decides whether a commit notice may wait for the next message to its peer. While writes follow
// each other closely, that saves a system call here and a wake-up there for each of them.
#ifndef TIDEMARK_NODE_NET_PEERS_NOTICE_DELAY_H_
#define TIDEMARK_NODE_NET_PEERS_NOTICE_DELAY_H_

#include <map>
#include <utility>

#include "common/base/time.h"
#include "node/raft/types.h"

namespace tidemark::net {

class NoticeDelay {
 public:
  static constexpr Duration kMaxDelay = Duration::Millis(1);

  // `peer` has forwarded a request or asked for an index, so its clients wait for its notices.
  void Asked(Time now, const NodeId& peer) { peers_[peer].urgent_until = now + kUrgentFor; }
  // To be called for each notice that would be sent by itself.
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

#endif  // TIDEMARK_NODE_NET_PEERS_NOTICE_DELAY_H_
