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
  Freshness(const NodeView* node, PeerPort* peer_port, ReadIndexPort* read_index_port);
  ~Freshness() override;

  void BeginStep() { ++step_number_; }

  // For a read that arrives now with this staleness bound, returns the moment up to which the state
  // must include all acknowledged writes.
  StepTime RequiredFreshness(Duration bound) const;
  bool IsFreshAsOf(StepTime moment) const;
  // Whether the node has sent the current leader a request that will make it fresh as of `moment`,
  // and is still waiting for the answer.
  bool AwaitsLeaderFor(StepTime moment) const;
  // The latest confirmed read index that this node has applied.
  Index applied_read_index() const { return applied_read_index_; }

  // Call this while a read waits for IsFreshAsOf(moment). Requests a read index, unless no leader
  // is known or a recent request already covers `moment`.
  void RequestFreshness(StepTime moment);
  // A read with this staleness bound has arrived. For the next few seconds, the node requests read
  // indexes often enough that further reads with this bound need not wait.
  void KeepFreshFor(Duration bound);

  // Call this if a read that has stale_if_error_ms cannot be served yet. The node keeps
  // requesting a read index until it gets one, so that it can tell whether there is an outage.
  void StartOutageDetection();
  // Returns when the leader's silence starts to count as an outage. That is two maximum election
  // timeouts after the first unanswered request, or from now if there is none.
  Time outage_starts_at() const;
  bool in_outage() const { return node_.now() >= outage_starts_at(); }

  // The implementation of FreshnessSource.
  std::optional<Time> FreshAsOf() const override;
  void RequestFreshAsOf(Time time) override { RequestFreshness({time, 0}); }
  StepTime CurrentStepTime() const override { return RequiredFreshness(Duration()); }
  ConfirmationStatus ConfirmFreshAsOf(StepTime arrival) override;
  void DescribeSource(protocol::FreshnessOk* reply) const override;

  // These three functions report the result of a read index request, like those in PendingReads.
  bool OnReadConfirmed(uint64_t read_id, Index read_index);
  bool OnReadFailed(uint64_t read_id);
  void OnReadIndexKnown(uint64_t request_number, Index read_index, raft::HistoryHash hash);
  // Returns the round trip time of the last answered request, once. Later calls return nullopt.
  std::optional<Duration> TakeRoundTrip() { return std::exchange(round_trip_, std::nullopt); }
  void OnLeaderChanged();
  void OnAppliedIndexAdvanced() {
    if (!unapplied_read_indexes_.empty()) ProcessAppliedReadIndexes();
  }
  void ProcessTimeouts() { MaybeRenew(); }
  // Stops requesting read indexes, because this node's state can no longer be trusted.
  void StopRenewing();

  Time deadline() const { return renew_at_; }

 private:
  struct SentRequest {
    StepTime sent_at;
    uint64_t read_id = 0;             // Raft's read id if this node led; otherwise zero
    std::optional<Index> read_index;  // set once the leader has confirmed it
    raft::HistoryHash read_hash;
    ClusterId cluster;
  };

  // Returns whether this node is the only member and has applied all that is committed, so that its
  // state is up to date without a read index.
  bool IsCurrentAsSoleMember() const;
  void RequestReadIndex();
  void MaybeRenew();
  Time NextRequestAt(Duration bound) const;
  void ProcessAppliedReadIndexes();
  void DropOldestRequest();

  const NodeView& node_;
  PeerPort& peer_port_;
  ReadIndexPort& read_index_port_;

  uint64_t step_number_ = 0;
  std::optional<StepTime> fresh_as_of_;
  Index applied_read_index_;

  // The read index requests sent after `fresh_as_of_`, by request number.
  std::map<uint64_t, SentRequest> sent_requests_;
  std::map<uint64_t, uint64_t> numbers_by_read_id_;
  std::set<std::pair<Index, uint64_t>> unapplied_read_indexes_;
  std::optional<StepTime> last_request_at_;  // when the current leader was last asked

  Duration renewal_bound_;  // the smallest staleness bound of recent reads
  Time renew_until_;
  std::optional<Duration> round_trip_;
  Time renew_at_ = Time::Never();
  // When the oldest unanswered read index request was due. Never if there is none, or if outages
  // are not being detected.
  Time unanswered_since_ = Time::Never();
};

}  // namespace tidemark::server

#endif  // TIDEMARK_NODE_SERVER_READS_FRESHNESS_H_
