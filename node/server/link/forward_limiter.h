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
class ForwardLimiter {
 public:
  struct ReadToForward {
    uint64_t number = 0;
    Query query;
    ForwardCause cause = ForwardCause::kLocalLag;
    // Whether this is a long poll without `since`. Its client must learn promptly where to start,
    // and the answer is short.
    bool lacks_position = false;
    Time arrived_at;
    Time first_forwarded_at;  // Never, if the read has not been forwarded
  };
  struct Decision {
    enum class Action { kSend, kAwaitAnswer, kThrottle };
    Action action = Action::kThrottle;
    // When to call DecideForward again. If unset, the read waits until TakeReleasedRead returns it.
    std::optional<Time> retry_at;
    uint64_t max_changes = UINT64_MAX;  // the most changes that a long poll may ask for
  };

  virtual ~ForwardLimiter() = default;

  virtual Decision DecideForward(const ReadToForward& read) = 0;
  // Returns a throttled read that may be forwarded now, if there is one.
  virtual std::optional<uint64_t> TakeReleasedRead() = 0;
  // The leader has answered the read, which may have ended on this node already.
  virtual void OnReadServed(uint64_t request_number, const ReadAnswer& answer) = 0;
  // The leader has refused the read, or will never answer it.
  virtual void ForgetRead(uint64_t request_number) = 0;
  // The read has ended on this node.
  virtual void OnReadEnded(uint64_t request_number, bool timed_out) = 0;

  // Records a short reply from the leader, which reported `commit_index`.
  // `round_trip` is the round-trip time, or nullopt if the reply was so late that it was presumed
  // lost. `is_quorum_confirmed` means that the leader checked its leadership with a majority before
  // replying, which takes longer.
  virtual void OnProbeReply(std::optional<Duration> round_trip, bool is_quorum_confirmed,
                            Index commit_index) = 0;
  // The log has new entries after `after_index`.
  virtual void OnEntriesArrived(Index after_index) = 0;
  virtual void OnSnapshotChunkArrived(size_t bytes) = 0;
  virtual void OnLeaderChanged() = 0;
  virtual Time deadline() const = 0;
  virtual LinkStatus status() const = 0;
};

// A node on stdin has no link to share, and gets a limiter that throttles nothing. `node` must
// outlive the result.
std::unique_ptr<ForwardLimiter> NewForwardLimiter(const NodeView* node);

}  // namespace tidemark::server

#endif  // TIDEMARK_NODE_SERVER_LINK_FORWARD_LIMITER_H_
