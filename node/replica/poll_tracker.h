// Tracks from which log entry each long poll for changes continues, both for polls that a read
// replica answers itself and for those that it forwards.
#ifndef TIDEMARK_NODE_REPLICA_POLL_TRACKER_H_
#define TIDEMARK_NODE_REPLICA_POLL_TRACKER_H_

#include "node/replica/pending_request.h"
#include "node/replica/subscription.h"

namespace tidemark::replica {

// How long a forwarded poll may wait at the upstream. The upstream is not told when a client
// disconnects, so such polls must end by themselves.
inline constexpr Duration kLongestForwardedWait = Duration::Millis(5'000);

class Polls {
 public:
  // The arguments must outlive this object.
  Polls(const Options* options, const server::StoreView* store,
        const server::ChangeHistory* changes, const Freshness* freshness,
        const Subscription* subscription)
      : options_(*options),
        store_(*store),
        changes_(*changes),
        freshness_(*freshness),
        subscription_(*subscription) {}

  // Call this once for each client request, in the order of arrival.
  void Arrived(PendingRequest* open);
  // Sets the start point of a long poll that names none (no `since`) to `page.since`. Returns
  // false, and sets none, if the poll could then miss a write that arrived after it.
  bool BeginsWith(const protocol::ChangePage& page, PendingRequest* open) const;
  // A long poll without `since` should start at the cluster's latest log entry. If finding that
  // entry takes too long, this starts the poll at the entry recorded on its arrival, and returns
  // true.
  bool TakePositionIfOverdue(PendingRequest* open) const;
  // Handles the upstream's `reply` to a poll. Returns true if the poll continues, instead of being
  // answered.
  bool GoesOn(PendingRequest* open, protocol::Reply* reply) const;
  // Records a write's result for waiting long polls, and may turn a long poll's error into an empty
  // page. Call this before sending a client an error or an upstream's reply.
  void Finish(PendingRequest* open, protocol::Reply* reply);

  // Stops polls from waiting for changes, for shutdown. Returns false if already draining.
  bool Drain() { return !std::exchange(draining_, true); }
  Time WaitEnds(const Poll& poll) const {
    return draining_ ? store_.now() : poll.wait_for_change_ends;
  }
  std::vector<uint64_t> TakeAnsweredWrites() { return writes_.TakeAnswered(); }

 private:
  bool GoesOnAfterCompacted(PendingRequest* open, protocol::Reply* reply) const;
  protocol::Reply ReplyOf(protocol::ChangePage page, const protocol::Session& state,
                          PendingRequest* open) const;

  const Options& options_;
  const server::StoreView& store_;
  const server::ChangeHistory& changes_;
  const Freshness& freshness_;
  const Subscription& subscription_;
  server::LaterWrites writes_;
  uint64_t last_write_ = 0;
  bool draining_ = false;
};

}  // namespace tidemark::replica

#endif  // TIDEMARK_NODE_REPLICA_POLL_TRACKER_H_
