// Tracks an upper bound on the age of this node's state (docs/internals/sessions.md, bounded
// staleness). The node is "fresh as of" a moment if it asked for a read index at that moment, the
// index was confirmed, and the node has applied it.
#ifndef TIDEMARK_NODE_SERVER_READS_FRESHNESS_H_
#define TIDEMARK_NODE_SERVER_READS_FRESHNESS_H_

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <utility>

#include "common/base/time.h"
#include "node/raft/types.h"
#include "node/server/feeds/feeds.h"
#include "node/server/node_view.h"
#include "node/server/ports.h"
#include "node/server/reads/staleness.h"

namespace tidemark::server {

class Freshness final : public FreshnessSource {
 public:
  Freshness(const NodeView* node, PeerPort* peers, ReadIndexPort* read_index);
  ~Freshness() override;

  void BeginStep() { ++step_; }

  // For a read that arrives now with this staleness bound, returns the moment up to which the state
  // must include all acknowledged writes.
  StepTime RequiredFreshness(Duration bound) const;
  bool IsFreshAsOf(StepTime moment) const;
  // Whether the node has sent the current leader a request that will make it fresh as of `moment`,
  // and is still waiting for the answer.
  bool AwaitsLeaderFor(StepTime moment) const;
  // The latest confirmed read index that this node has applied.
  Index read_index() const { return read_index_applied_; }

  // Call this while a read waits for IsFreshAsOf(moment). Requests a read index, unless no leader
  // is known or a recent request already covers `moment`.
  void Want(StepTime moment);
  // A read with this staleness bound has arrived. For the next few seconds, the node requests read
  // indexes often enough that further reads with this bound need not wait.
  void Expect(Duration bound);

  // Call this if a read that has stale_if_error_ms cannot be served yet. The node keeps
  // requesting a read index until it gets one, so that it can tell whether there is an outage.
  void DetectOutage();
  // Returns when the leader's silence starts to count as an outage. That is two maximum election
  // timeouts after the first unanswered request, or from now if there is none.
  Time outage_at() const;
  bool in_outage() const { return node_.now() >= outage_at(); }

  // The implementation of FreshnessSource.
  std::optional<Time> FreshAsOf() const override;
  void WantFreshAsOf(Time time) override { Want({time, 0}); }
  StepTime Arrival() const override { return RequiredFreshness(Duration()); }
  Confirmation Confirm(StepTime arrival) override;
  void DescribeSource(protocol::FreshnessOk* answer) const override;

  // These three functions report the result of a read index request, like those in PendingReads.
  bool Confirmed(uint64_t read_id, Index read_index);
  bool Lost(uint64_t read_id);
  void ReadIndexKnown(uint64_t number, Index read_index, raft::HistoryHash hash);
  // Returns the round trip time of the last answered request, once. Later calls return nullopt.
  std::optional<Duration> TakeRoundTrip() { return std::exchange(round_trip_, std::nullopt); }
  void LeaderChanged();
  // Call this when the applied index has risen.
  void Advanced() {
    if (!known_.empty()) TakeApplied();
  }
  void PassDeadlines() { Renew(); }
  // Stops requesting read indexes, because this node's state can no longer be trusted.
  void Suspend();

  Time deadline() const { return renew_at_; }

 private:
  struct Asked {
    StepTime moment;
    uint64_t read_id = 0;             // Raft's read id if this node led; otherwise zero
    std::optional<Index> read_index;  // set once the leader has confirmed it
    raft::HistoryHash read_hash;
    ClusterId cluster;
  };

  // Returns whether this node is the only member and has applied all that is committed, so that its
  // state is up to date without a read index.
  bool DecidesAlone() const;
  void Ask();
  void Renew();
  Time NextRequestAt(Duration bound) const;
  void TakeApplied();
  void ForgetOldest();

  const NodeView& node_;
  PeerPort& peers_;
  ReadIndexPort& reads_;

  uint64_t step_ = 0;
  std::optional<StepTime> fresh_as_of_;
  Index read_index_applied_;

  // The read index requests sent after `fresh_as_of_`, by request number.
  std::map<uint64_t, Asked> asked_;
  std::map<uint64_t, uint64_t> by_read_id_;
  std::set<std::pair<Index, uint64_t>> known_;  // read indexes that are not applied yet
  std::optional<StepTime> last_asked_;          // when the current leader was last asked

  Duration expected_;  // the smallest staleness bound of recent reads
  Time expected_until_;
  std::optional<Duration> round_trip_;
  Time renew_at_ = Time::Never();
  // When the oldest unanswered read index request was due. Never if there is none, or if outages
  // are not being detected.
  Time unanswered_since_ = Time::Never();
};

}  // namespace tidemark::server

#endif  // TIDEMARK_NODE_SERVER_READS_FRESHNESS_H_
