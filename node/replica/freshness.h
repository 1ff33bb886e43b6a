// Tracks how stale a read replica's data can be at most. At its own time t, the replica asks the
// upstream for its log index and the age of its data. Once the replica has applied that index, its
// data is fresh as of t minus that age.
#ifndef TIDEMARK_NODE_REPLICA_FRESHNESS_H_
#define TIDEMARK_NODE_REPLICA_FRESHNESS_H_

#include <algorithm>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "node/replica/io.h"
#include "node/replica/local_copy.h"
#include "node/replica/options.h"
#include "node/replica/upstream.h"
#include "node/server/feeds/feeds.h"
#include "node/server/link/link_throttle.h"
#include "node/server/store_view.h"

namespace tidemark::replica {

// How long a failover may take, counted from the first unanswered freshness query. By then, each
// replica in the chain should have found a working upstream, if there is one.
inline constexpr Duration kFailoverTime = Duration::Millis(3'000);

class Freshness final : public server::FreshnessSource {
 public:
  // The arguments must outlive this object.
  Freshness(const Options* options, const server::StoreView* store, Incarnation self,
            server::LinkThrottle* link_throttle);

  // Sends future freshness queries to `upstream`, or to nobody if it is null.
  void SetUpstream(Upstream* upstream);
  bool IsPendingQuery(int64_t request_id) const { return pending_queries_.contains(request_id); }
  enum class QueryResult { kRenewed, kTooOld, kCycle };
  // Handles the reply to a freshness query. REQUIRES: IsPendingQuery(request_id).
  QueryResult HandleReply(int64_t request_id, protocol::FreshnessOk&& reply);
  // Whether the upstream that sent `reply` gets its data from this replica. A very long chain also
  // counts as a cycle.
  bool IsCycle(const protocol::FreshnessOk& reply) const;
  // Call this when bytes arrive on the connection that streams changes. If a freshness reply seems
  // to be queued behind them, this tells the link throttle.
  void OnFeedBytesArrived();
  // Updates how fresh the replica's data (`copy`) is known to be. A freshness reply from the
  // upstream counts only once `copy` has reached the log index in that reply.
  void OnCopyAdvanced(const LocalCopy& copy);
  // Resets the freshness after the replica's copy was dropped.
  void Reset();
  void MaybeSendQuery();

  // Records a read with this staleness bound. For some seconds, the replica then checks its
  // freshness often enough that similar reads need not wait.
  void KeepFreshFor(Duration bound);
  bool IsFreshAsOf(Time time) const { return fresh_as_of_ >= time; }
  // The highest log index that the upstream has reported and the replica's copy has reached.
  protocol::LogIndex fresh_index() const { return fresh_index_; }

  // Since when the replica has been waiting for the upstream to confirm that its data is fresh.
  // Returns now if it is not waiting.
  Time waiting_since() const { return std::min(waiting_since_, store_.now()); }
  // Whether the upstream answers freshness queries on time. If so, the replica can expect to serve
  // reads that have a staleness bound.
  bool is_renewing() const { return has_renewed_ && store_.now() < late_at(); }
  bool is_awaiting_reply() const { return waiting_since_ != Time::Never(); }
  Time late_at() const { return waiting_since() + late_after_; }
  Duration late_after() const { return late_after_; }
  // How old the upstream's data may normally be for a freshness query to succeed. Queries ask for
  // newer data while reads have tighter staleness bounds.
  Duration DefaultMaxAge() const;
  Time outage_at() const { return waiting_since() + options_.outage_after; }
  Duration round_trip() const { return round_trip_.value_or(Duration()); }
  // The minimum round-trip time, which excludes queueing behind pages of data.
  Duration min_round_trip() const { return min_round_trip_; }
  // The feature level, leader and log index that the upstream last reported. leader() is empty
  // during an outage.
  uint32_t feature_level() const { return feature_level_; }
  NodeId leader() const { return store_.now() < outage_at() ? leader_ : NodeId(); }
  protocol::LogIndex upstream_index() const { return upstream_index_; }
  Time deadline() const { return deadline_; }
  void CheckInvariants() const;

  // server::FreshnessSource overrides:
  std::optional<Time> FreshAsOf() const override { return fresh_as_of_; }
  void RequestFreshAsOf(Time time) override;
  server::StepTime CurrentStepTime() const override { return {store_.now(), queries_sent_ + 1}; }
  server::ConfirmationStatus ConfirmFreshAsOf(server::StepTime arrival) override;
  void DescribeSource(protocol::FreshnessOk* reply) const override;

 private:
  struct FreshnessQuery {
    Time sent_at;
    Duration max_age;
    uint64_t read_index_query = 0;  // the query's serial number if it asks for a read index, else 0
  };
  struct FreshnessClaim {
    protocol::Session position;
    Time fresh_as_of;
    uint64_t read_index_query = 0;
  };

  Duration QueryInterval() const;
  Time NextQueryAt() const;
  void SendQuery();
  void MeasureRoundTrip(Time sent_at, const protocol::FreshnessOk& reply);

  const Options& options_;
  const server::StoreView& store_;
  server::LinkThrottle& link_throttle_;
  std::string own_chain_id_;

  Upstream* upstream_ = nullptr;
  // Whether a fresh enough reply has arrived since the replica last had no upstream to query.
  bool has_renewed_ = false;
  std::map<int64_t, FreshnessQuery> pending_queries_;
  std::optional<Time> last_query_at_;
  // The latest time as of which a query has asked this upstream for fresh data. Avoids duplicate
  // queries.
  std::optional<Time> requested_as_of_;
  // The next freshness query must ask for data that is fresh as of this time, because a request is
  // waiting for it. Empty if no request needs another query.
  std::optional<Time> required_as_of_;
  // Freshness replies whose log positions the replica's copy has not reached yet.
  std::deque<FreshnessClaim> pending_claims_;
  std::optional<Time> fresh_as_of_;
  protocol::LogIndex fresh_index_ = 0;
  Time waiting_since_;
  Duration tightest_bound_;  // the smallest staleness bound of recent reads
  Time tightest_bound_until_;
  Time deadline_ = Time::Never();

  // The number of freshness queries sent. A linearizable read needs a query that was sent after it
  // arrived. This counter decides that, because timestamps can be equal.
  uint64_t queries_sent_ = 0;
  uint64_t needed_query_number_ = 0;
  // The serial number of the last query that asked this upstream for a read index.
  uint64_t last_read_index_query_ = 0;
  uint64_t confirmed_query_number_ = 0;
  bool can_confirm_ = true;  // false if the last request for a read index failed

  std::optional<Duration> round_trip_;
  Duration min_round_trip_;
  Duration last_upstream_wait_;  // how long the upstream held the last freshness query
  Duration last_reply_latency_;
  raft::DecayingMax max_reply_latency_;
  Duration late_after_;
  uint32_t feature_level_ = 0;
  NodeId leader_;
  std::vector<std::string> upstream_chain_;
  protocol::LogIndex upstream_index_ = 0;
};

}  // namespace tidemark::replica

#endif  // TIDEMARK_NODE_REPLICA_FRESHNESS_H_
