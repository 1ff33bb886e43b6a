// Tracks from which log entry each long poll for changes continues, both for polls that a read
// replica answers itself and for those that it forwards.
#ifndef TIDEMARK_NODE_REPLICA_POLL_TRACKER_H_
#define TIDEMARK_NODE_REPLICA_POLL_TRACKER_H_

#include "node/replica/pending_request.h"
#include "node/replica/subscription.h"

namespace tidemark::replica {

// How long a forwarded poll may wait at the upstream. The upstream is not told when a client
// disconnects, so such polls must end by themselves.
inline constexpr Duration kMaxForwardedPollWait = Duration::Millis(5'000);

class PollTracker {
 public:
  // The arguments must outlive this object.
  PollTracker(const Options* options, const server::StoreView* store,
              const server::ChangeHistory* change_history, const Freshness* freshness,
              const Subscription* subscription)
      : options_(*options),
        store_(*store),
        change_history_(*change_history),
        freshness_(*freshness),
        subscription_(*subscription) {}

  // Call this once for each client request, in the order of arrival.
  void OnRequestArrived(PendingRequest* pending);
  // Sets the start point of a long poll that names none (no `since`) to `page.since`. Returns
  // false, and sets none, if the poll could then miss a write that arrived after it.
  bool TrySetStartPosition(const protocol::ChangePage& page, PendingRequest* pending) const;
  // A long poll without `since` should start at the cluster's latest log entry. If finding that
  // entry takes too long, this starts the poll at the entry recorded on its arrival, and returns
  // true.
  bool UseFallbackStartIfOverdue(PendingRequest* pending) const;
  // Handles the upstream's `reply` to a poll. Returns true if the poll continues, instead of being
  // answered.
  bool ContinueAfterReply(PendingRequest* pending, protocol::Reply* reply) const;
  // Records a write's result for waiting long polls, and may turn a long poll's error into an empty
  // page. Call this before sending a client an error or an upstream's reply.
  void FinalizeReply(PendingRequest* pending, protocol::Reply* reply);

  // Stops polls from waiting for changes, for shutdown. Returns false if already draining.
  bool BeginDraining() { return !std::exchange(is_draining_, true); }
  Time WaitDeadline(const Poll& poll) const {
    return is_draining_ ? store_.now() : poll.wait_deadline;
  }
  std::vector<uint64_t> TakeAnsweredWrites() { return writes_after_polls_.TakeAnsweredWrites(); }

 private:
  bool ContinueAfterCompacted(PendingRequest* pending, protocol::Reply* reply) const;
  protocol::Reply MakeReply(protocol::ChangePage page, const protocol::Session& position,
                            PendingRequest* pending) const;

  const Options& options_;
  const server::StoreView& store_;
  const server::ChangeHistory& change_history_;
  const Freshness& freshness_;
  const Subscription& subscription_;
  server::WritesAfterPolls writes_after_polls_;
  uint64_t last_write_id_ = 0;
  bool is_draining_ = false;
};

}  // namespace tidemark::replica

#endif  // TIDEMARK_NODE_REPLICA_POLL_TRACKER_H_
