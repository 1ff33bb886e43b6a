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
            server::LinkShare* share);

  // Sends future freshness queries to `upstream`, or to nobody if it is null.
  void Use(Upstream* upstream);
  bool Asked(int64_t request) const { return asked_.contains(request); }
  enum class Finding { kRenewed, kTooOld, kCycle };
  // Handles the reply to a freshness query. REQUIRES: Asked(request).
  Finding Answered(int64_t request, protocol::FreshnessOk&& answer);
  // Whether the upstream that sent `answer` gets its data from this replica. A very long chain also
  // counts as a cycle.
  bool IsCycle(const protocol::FreshnessOk& answer) const;
  // Call this when bytes arrive on the connection that streams changes. If a freshness reply seems
  // to be queued behind them, this tells the bandwidth limiter.
  void FeedArrived();
  // Updates how fresh the replica's data (`copy`) is known to be. A freshness reply from the
  // upstream counts only once `copy` has reached the log index in that reply.
  void TakeCovered(const Copy& copy);
  // Resets the freshness after the replica's copy was dropped.
  void Forget();
  void Advance();

  // Notes a read with this staleness bound. For some seconds, the replica then checks its freshness
  // often enough that similar reads need not wait.
  void Expect(Duration bound);
  bool IsFreshAsOf(Time time) const { return fresh_as_of_ >= time; }
  // The highest log index that the upstream has reported and the replica's copy has reached.
  protocol::LogIndex index() const { return index_; }

  // Since when the replica has been waiting for the upstream to confirm that its data is fresh.
  // Returns now if it is not waiting.
  Time unrenewed_since() const { return std::min(unrenewed_since_, store_.now()); }
  // Whether the upstream answers freshness queries on time. If so, the replica can expect to serve
  // reads that have a staleness bound.
  bool renews() const { return has_renewed_ && store_.now() < late_at(); }
  bool awaits_answer() const { return unrenewed_since_ != Time::Never(); }
  Time late_at() const { return unrenewed_since() + late_after_; }
  Duration late_after() const { return late_after_; }
  // How old the upstream's data may normally be for a freshness query to succeed. Queries ask for
  // newer data while reads have tighter staleness bounds.
  Duration UsualMaxAge() const;
  Time outage_at() const { return unrenewed_since() + options_.outage_after; }
  Duration round_trip() const { return round_trip_.value_or(Duration()); }
  // The minimum round-trip time, which excludes queueing behind pages of data.
  Duration shortest_round_trip() const { return shortest_round_trip_; }
  // The feature level, leader and log index that the upstream last reported. leader() is empty
  // during an outage.
  uint32_t level() const { return level_; }
  NodeId leader() const { return store_.now() < outage_at() ? leader_ : NodeId(); }
  protocol::LogIndex upstream_index() const { return upstream_index_; }
  Time deadline() const { return deadline_; }
  void CheckInvariants() const;

  // server::FreshnessSource overrides:
  std::optional<Time> FreshAsOf() const override { return fresh_as_of_; }
  void WantFreshAsOf(Time time) override;
  server::StepTime Arrival() const override { return {store_.now(), queries_ + 1}; }
  server::Confirmation Confirm(server::StepTime arrival) override;
  void DescribeSource(protocol::FreshnessOk* answer) const override;

 private:
  struct FreshnessQuery {
    Time asked_at;
    Duration max_age;
    uint64_t confirms = 0;  // the query's serial number if it asks for a read index, else 0
  };
  struct Claim {
    protocol::Session position;
    Time as_of;
    uint64_t confirms = 0;
  };

  Duration Interval() const;
  Time NextQueryAt() const;
  void Ask();
  void Measure(Time asked_at, const protocol::FreshnessOk& answer);

  const Options& options_;
  const server::StoreView& store_;
  server::LinkShare& share_;
  std::string self_;

  Upstream* upstream_ = nullptr;
  // Whether a fresh enough reply has arrived since the replica last had no upstream to query.
  bool has_renewed_ = false;
  std::map<int64_t, FreshnessQuery> asked_;
  std::optional<Time> last_asked_;
  // The latest time as of which a query has asked this upstream for fresh data. Avoids duplicate
  // queries.
  std::optional<Time> asked_for_;
  // The next freshness query must ask for data that is fresh as of this time, because a request is
  // waiting for it. Empty if no request needs another query.
  std::optional<Time> wanted_;
  // Freshness replies whose log positions the replica's copy has not reached yet.
  std::deque<Claim> claims_;
  std::optional<Time> fresh_as_of_;
  protocol::LogIndex index_ = 0;
  Time unrenewed_since_;
  Duration expected_;  // the smallest staleness bound of recent reads
  Time expected_until_;
  Time deadline_ = Time::Never();

  // The number of freshness queries sent. A linearizable read needs a query that was sent after it
  // arrived. This counter decides that, because timestamps can be equal.
  uint64_t queries_ = 0;
  uint64_t confirmation_wanted_ = 0;
  // The serial number of the last query that asked this upstream for a read index.
  uint64_t confirmation_asked_ = 0;
  uint64_t confirmed_ = 0;
  bool confirms_ = true;  // false if the last request for a read index failed

  std::optional<Duration> round_trip_;
  Duration shortest_round_trip_;
  Duration last_waited_;  // how long the upstream held the last freshness query
  Duration last_answer_time_;
  raft::DecayingMax answer_time_;
  Duration late_after_;
  uint32_t level_ = 0;
  NodeId leader_;
  std::vector<std::string> chain_;
  protocol::LogIndex upstream_index_ = 0;
};

}  // namespace tidemark::replica

#endif  // TIDEMARK_NODE_REPLICA_FRESHNESS_H_
