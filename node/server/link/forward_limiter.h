// Tells a follower when it may ask the leader to serve a read, and when to ask again.
#ifndef TIDEMARK_NODE_SERVER_LINK_FORWARD_LIMITER_H_
#define TIDEMARK_NODE_SERVER_LINK_FORWARD_LIMITER_H_

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>

#include "node/server/link/link_status.h"
#include "node/server/node_view.h"
#include "node/server/reads/read_requirements.h"

namespace tidemark::server {

// Each read is identified by the number of the request that forwards it to the leader.
class ForwardLimit {
 public:
  struct Read {
    uint64_t number = 0;
    Query query;
    ForwardCause cause = ForwardCause::kLag;
    // Whether this is a long poll without `since`. Its client must learn promptly where to start,
    // and the answer is short.
    bool lacks_position = false;
    Time arrived;
    Time first_forwarded;  // Never, if the read has not been forwarded
  };
  struct Turn {
    enum class Action { kAsk, kAwaitAnswer, kHold };
    Action action = Action::kHold;
    // When to call Forward again. If unset, the read waits until TakeNext returns it.
    std::optional<Time> retry_at;
    uint64_t max_changes = UINT64_MAX;  // the most changes that a long poll may ask for
  };

  virtual ~ForwardLimit() = default;

  virtual Turn Forward(const Read& read) = 0;
  // Returns a read that was held back and may be forwarded now, if there is one.
  virtual std::optional<uint64_t> TakeNext() = 0;
  // The leader has answered the read, which may have ended on this node already.
  virtual void Served(uint64_t number, const ReadServed& served) = 0;
  // The leader has refused the read, or will never answer it.
  virtual void Forget(uint64_t number) = 0;
  // The read has ended on this node.
  virtual void Ended(uint64_t number, bool timed_out) = 0;

  // Records a short reply from the leader, which reported the commit index `committed`. `took` is
  // the round-trip time, or nullopt if the reply was so late that it was presumed lost. `confirmed`
  // means that the leader checked its leadership with a majority before replying, which takes
  // longer.
  virtual void Replied(std::optional<Duration> took, bool confirmed, Index committed) = 0;
  // The log has new entries after `from`.
  virtual void EntriesArrived(Index from) = 0;
  virtual void SnapshotArrived(size_t bytes) = 0;
  virtual void LeaderChanged() = 0;
  virtual Time deadline() const = 0;
  virtual LinkStatus status() const = 0;
};

// A node on stdin has no link to share, and gets a limiter that holds nothing back. `node` must
// outlive the result.
std::unique_ptr<ForwardLimit> NewForwardLimit(const NodeView* node);

}  // namespace tidemark::server

#endif  // TIDEMARK_NODE_SERVER_LINK_FORWARD_LIMITER_H_
