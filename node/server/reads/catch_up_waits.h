// Holds the reads that wait at this follower for unapplied entries, and predicts how soon those
// entries will be applied.
#ifndef TIDEMARK_NODE_SERVER_READS_CATCH_UP_WAITS_H_
#define TIDEMARK_NODE_SERVER_READS_CATCH_UP_WAITS_H_

#include <algorithm>
#include <optional>
#include <vector>

#include "node/server/link/forward_limiter.h"
#include "node/server/reads/catch_up_forecast.h"
#include "node/server/reads/catch_up_requests.h"
#include "node/server/reads/commit_lag.h"
#include "node/server/reads/waiting_reads.h"

namespace tidemark::server {

class CatchUpWaits {
 public:
  // The measured round-trip times are reported to `limiter`.
  CatchUpWaits(const NodeView* node, PeerPort* peer_port, ForwardLimiter* limiter,
               WaitingReads* waiting_reads);

  void Add(PendingRywRead* read);
  void Remove(const PendingRywRead* read) { reads_by_min_index_.Erase(read); }
  // Returns the waiting reads, in the order of their `min_index`.
  std::vector<PendingRywRead*> All() const {
    return reads_by_min_index_.InRange(Index(), Index(UINT64_MAX));
  }
  PendingRywRead* furthest_behind() const { return reads_by_min_index_.last(); }

  void RequestEntries(Index min_index) {
    catch_up_requests_.RequestEntries(min_index, forecast_.round_trip());
  }
  // The leader has answered request `request_number`. Returns false if the reply is to be ignored.
  bool OnCatchUpReply(uint64_t request_number, const CatchUpReply& reply);
  // Returns true if `wait_from_reply` is set and the leader's `commit_index` is not applied yet.
  // This follower then counts as lagging unless it applies that index soon.
  bool OnLeaderCommitReported(Index commit_index);
  // Returns true if the follower lags now (commit_lag.h), and did not at the previous call.
  bool DetectNewLag() { return commit_lag_.Update(node_.now(), node_.applied_index()); }
  void OnAppliedIndexAdvanced() {
    forecast_.OnAppliedIndexAdvanced(node_.now(), node_.applied_index());
  }
  void OnLeaderChanged();
  void ProcessTimeouts() { catch_up_requests_.ProcessTimeouts(); }
  Time deadline() const { return std::min(catch_up_requests_.deadline(), commit_lag_.deadline()); }

  WaitPrediction PredictionFor(Index min_index) const {
    return min_index > node_.applied_index() ? forecast_.Predict(node_.applied_index(), min_index)
                                             : WaitPrediction();
  }
  const CatchUpForecast& forecast() const { return forecast_; }
  const CommitLag& commit_lag() const { return commit_lag_; }

 private:
  // Returns how long a read should wait for entries at most; nullopt until a round trip is
  // measured.
  std::optional<Duration> MaxWait() const;

  const NodeView& node_;
  ForwardLimiter& limiter_;
  WaitingReads& waiting_reads_;
  WaitingReads::Queue<Index> reads_by_min_index_;
  CatchUpRequests catch_up_requests_;
  CatchUpForecast forecast_;
  CommitLag commit_lag_;
};

}  // namespace tidemark::server

#endif  // TIDEMARK_NODE_SERVER_READS_CATCH_UP_WAITS_H_
