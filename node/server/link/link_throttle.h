// Decides when a follower or a read replica may forward a read. The answers share a network link
// with the log entries, and must not crowd them out (docs/internals/replicas.md, sharing a link).
//
// Reads are grouped by forwarding cause, request class and size class. Each group is called a
// "flow", and is throttled separately in up to two ways:
// - The flow's "window" limits the bytes of its answers in flight.
// - If the flow's cause is kLocalLag and the link has a backlog, the size of each answer is added
//   to the flow's "debt". A flow with too much debt must wait. The debts shrink as data arrives,
//   normally at up to a third of the bandwidth that the writes leave free.
#ifndef TIDEMARK_NODE_SERVER_LINK_LINK_THROTTLE_H_
#define TIDEMARK_NODE_SERVER_LINK_LINK_THROTTLE_H_

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <utility>

#include "node/server/link/answer_size_estimator.h"
#include "node/server/link/backlog_monitor.h"
#include "node/server/link/link_status.h"
#include "node/server/reads/read_requirements.h"

namespace tidemark::server {

class LinkThrottle {
 public:
  using Cause = ForwardCause;
  struct FlowId {
    Cause cause = Cause::kLocalLag;
    RequestClass request_class = RequestClass::kRead;
    int size_class = 0;
    auto operator<=>(const FlowId&) const = default;
  };
  struct ReadCost {
    FlowId flow_id;
    AnswerSizeEstimator::Estimate estimate;
    int64_t bytes = 0;                  // how many bytes in flight the read counts as
    uint64_t max_changes = UINT64_MAX;  // the most changes that a long poll may ask for
  };

  // `store` provides the current time and the local data, and must outlive this object.
  explicit LinkThrottle(const StoreView* store);
  ~LinkThrottle();

  ReadCost CostOf(const Query& query, Cause cause) const;
  // Like CostOf, but for a long poll without `since`. Its client must learn promptly where to
  // start, so the caller forwards it without calling AdmitOrQueue.
  ReadCost CostOfInitialPoll(const Query& query, Cause cause) const;
  // Returns whether `read_number` may be forwarded now. If not, the read waits until
  // TakeReleasedRead returns it.
  bool AdmitOrQueue(uint64_t read_number, const ReadCost& cost, Time arrived_at);
  // Removes and returns a waiting read that may now be forwarded, if there is one.
  std::optional<uint64_t> TakeReleasedRead();
  // Removes the read from the waiting reads, if it is among them.
  void CancelWaiting(uint64_t read_number);

  // Records that a read was forwarded. The request counts as bytes in flight until it is answered,
  // lost or overdue, even if the read is served locally in the meantime.
  void OnRequestSent(uint64_t request_number, const ReadCost& cost);
  void OnAnswerReceived(uint64_t request_number, const AnswerSize& size);
  // MarkLost() stops waiting for the answer to one request. MarkAllLost() does so for all requests.
  void MarkLost(uint64_t request_number);
  void MarkAllLost();
  // Call this when a request times out. If the link has a backlog, the answer is still expected.
  // Otherwise the request counts as lost.
  void OnRequestTimedOut(uint64_t request_number);
  // Call this when part of an answer has arrived, but not all of it.
  void OnPartialAnswer() { last_partial_answer_at_ = now(); }
  // Whether the answer to `request_number` may still be queued on the link. This is true if the
  // request still counts as in flight, and the link has not been seen idle since the request was
  // sent.
  bool MayBeQueued(uint64_t request_number) const;

  // Records the reply to a probe, which is a short request that measures the link. The probe was
  // sent at `sent_at`, and its round trip was `round_trip`. The reply reported the upstream's log
  // `index`.
  void OnProbeReply(Time sent_at, Duration round_trip, const IdleRoundTrip& idle_round_trip,
                    protocol::LogIndex index);
  // Records that the reply to a probe is late, because other bytes are ahead of it on the link.
  void OnProbeLate() { backlog_monitor_.RecordQueueing(now(), true); }
  // Records that the log entries up to `index` have arrived. See BacklogMonitor::OnEntriesArrived.
  void OnEntriesArrived(int64_t bytes, protocol::LogIndex index, bool is_link_bottleneck);
  // Records the arrival of a chunk of a snapshot, or of keys for a copy that a replica is loading.
  void OnSnapshotBytesArrived(int64_t bytes) { GrantReadCredit(bytes); }

  LinkStatus status() const {
    return {backlog_monitor_.HasBacklog(now()), waiting_by_number_.size()};
  }
  int64_t write_rate() const { return backlog_monitor_.write_rate(); }
  int64_t bytes_in_flight() const;
  // When to call TakeReleasedRead again if nothing arrives in the meantime.
  Time deadline() const;

 private:
  using QueueKey = std::pair<Time, uint64_t>;  // when the read arrived, and its number
  struct Flow {
    Flow();

    int64_t window_bytes;
    int64_t inflight_bytes = 0;
    Time window_full_at;  // when the bytes in flight last reached `window_bytes`
    Time last_answer_at;
    int64_t debt_bytes = 0;
    IdleRoundTrip min_answer_time;  // the shortest recent time that an answer in this flow took
    std::set<QueueKey> waiting_reads;
  };
  struct InflightRequest {
    ReadCost cost;  // `cost.bytes` is set to zero once the request no longer counts as in flight
    Time sent_at;
  };

  Time now() const { return store_.now(); }
  void UpdateTimers();
  void ReleaseOverdueRequests();
  bool HasCapacity(const FlowId& id, const Flow& flow) const;
  int64_t MaxDebtBytes() const;
  const QueueKey& NextWaitingRead(const FlowId& id, const Flow& flow) const;
  void AdjustWindow(const InflightRequest& inflight);
  void GrantReadCredit(int64_t bytes);
  void PayDebts(int64_t bytes);

  const StoreView& store_;
  AnswerSizeEstimator size_estimator_;
  int64_t bytes_per_change_;  // the average size of a change in the last page
  BacklogMonitor backlog_monitor_;
  Duration idle_round_trip_;
  Time last_idle_probe_at_;      // the send time of the last probe that found the link idle
  Time last_partial_answer_at_;  // when OnPartialAnswer was last called

  std::map<FlowId, Flow> flows_;
  // Maps the number of each waiting read to its FlowId and arrival time.
  std::map<uint64_t, std::pair<FlowId, Time>> waiting_by_number_;
  std::map<uint64_t, InflightRequest> inflight_requests_;  // by request number
  // The bytes of answers to unthrottled reads (any cause but kLocalLag) that are still to be
  // deducted from the reads' share of the bandwidth. These bytes never delay the unthrottled reads,
  // but leave less bandwidth for the kLocalLag reads.
  int64_t unthrottled_debt_bytes_ = 0;

  Time last_update_at_;
  Time last_backlog_at_;  // when the link last had a backlog
  // The bytes granted to reads in the current second, which ends at `period_ends_at_`, and in the
  // previous second.
  Time period_ends_at_;
  int64_t period_credit_bytes_ = 0;
  int64_t previous_credit_bytes_ = 0;
  // `recent_bytes_` sums all bytes received during a backlog. `recent_spare_bytes_` sums only the
  // bytes that were not needed to keep up with ongoing writes. Both sums decay once a second.
  double recent_bytes_ = 0;
  double recent_spare_bytes_ = 0;
};

}  // namespace tidemark::server

#endif  // TIDEMARK_NODE_SERVER_LINK_LINK_THROTTLE_H_
