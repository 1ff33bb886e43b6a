// Keeps the positions of a read replica's polls, whether the copy or the upstream answers them.
#ifndef TIDEMARK_NODE_REPLICA_POLLS_H_
#define TIDEMARK_NODE_REPLICA_POLLS_H_

#include "node/replica/open_request.h"
#include "node/replica/subscription.h"

namespace tidemark::replica {

// The upstream does not learn that a client has left, so its places must become free by themselves.
inline constexpr Duration kLongestForwardedWait = Duration::Millis(5'000);

class Polls {
 public:
  // All must outlive this object.
  Polls(const Options* options, const server::StoreView* store,
        const server::ChangeHistory* changes, const Freshness* freshness,
        const Subscription* subscription)
      : options_(*options),
        store_(*store),
        changes_(*changes),
        freshness_(*freshness),
        subscription_(*subscription) {}

  // Call this once for each request, in the order of their arrival.
  void Arrived(OpenRequest* open);
  // For a poll that lacks a position: `page` begins at the present. Returns whether the poll can
  // too.
  bool BeginsWith(const protocol::ChangePage& page, OpenRequest* open) const;
  // Gives such a poll its position on arrival if the present is overdue, and returns whether it is.
  bool TakePositionIfOverdue(OpenRequest* open) const;
  // Returns whether a poll is to be decided again instead of getting the upstream's `reply`.
  bool GoesOn(OpenRequest* open, protocol::Reply* reply) const;
  // Call this before any request gets an error or an upstream's reply. It may change the reply.
  void Finish(OpenRequest* open, protocol::Reply* reply);

  // No poll waits for a change from now on. Returns false if that was so already.
  bool Drain() { return !std::exchange(draining_, true); }
  Time WaitEnds(const Poll& poll) const {
    return draining_ ? store_.now() : poll.wait_for_change_ends;
  }
  std::vector<uint64_t> TakeAnsweredWrites() { return writes_.TakeAnswered(); }

 private:
  bool GoesOnAfterCompacted(OpenRequest* open, protocol::Reply* reply) const;
  protocol::Reply ReplyOf(protocol::ChangePage page, const protocol::Session& state,
                          OpenRequest* open) const;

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

#endif  // TIDEMARK_NODE_REPLICA_POLLS_H_
