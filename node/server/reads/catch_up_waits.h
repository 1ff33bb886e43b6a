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

class CatchUp {
 public:
  // The measured round-trip times are reported to `limit`.
  CatchUp(const NodeView* node, PeerPort* peers, ForwardLimit* limit, WaitingReads* waiting);

  void Await(PendingRywRead* read);
  void Cancel(const PendingRywRead* read) { by_need_.Erase(read); }
  // Returns the waiting reads, in the order of the log index that each needs.
  std::vector<PendingRywRead*> All() const { return by_need_.Between(Index(), Index(UINT64_MAX)); }
  PendingRywRead* furthest_behind() const { return by_need_.last(); }

  void RequestEntries(Index need) { requests_.Want(need, forecast_.round_trip()); }
  // The leader has answered request `number`. Returns false if the reply is to be ignored.
  bool Answered(uint64_t number, const CatchUpReply& reply);
  // Returns true if `wait_from_reply` is set and the leader's commit index, `committed`, is not
  // applied yet. This follower then counts as lagging unless it applies that index soon.
  bool LeaderCommitted(Index committed);
  // Returns true if the follower lags now (commit_lag.h), and did not at the previous call.
  bool BeganToLag() { return lag_.Update(node_.now(), node_.applied()); }
  void Advanced() { forecast_.Advanced(node_.now(), node_.applied()); }
  void LeaderChanged();
  void PassDeadlines() { requests_.PassDeadlines(); }
  Time deadline() const { return std::min(requests_.deadline(), lag_.deadline()); }

  Prediction PredictionFor(Index need) const {
    return need > node_.applied() ? forecast_.Predict(node_.applied(), need) : Prediction();
  }
  const CatchUpForecast& forecast() const { return forecast_; }
  const CommitLag& lag() const { return lag_; }

 private:
  // Returns how long a read should wait for entries at most; nullopt until a round trip is
  // measured.
  std::optional<Duration> LongestWait() const;

  const NodeView& node_;
  ForwardLimit& limit_;
  WaitingReads& waiting_;
  WaitingReads::Queue<Index> by_need_;
  CatchUpRequests requests_;
  CatchUpForecast forecast_;
  CommitLag lag_;
};

}  // namespace tidemark::server

#endif  // TIDEMARK_NODE_SERVER_READS_CATCH_UP_WAITS_H_
