// Decides when a follower or a read replica may forward a read. The answers share a network link
// with the log entries, and must not crowd them out (docs/internals/replicas.md, sharing a link).
//
// Reads are grouped by forwarding cause, request class and size class. Each group is called a
// "flow", and is throttled separately in up to two ways:
// - The flow's "window" limits the bytes of its answers in flight.
// - If the flow's cause is kLag and the link has a backlog, the size of each answer is added to the
//   flow's "debt". A flow with too much debt must wait. The debts shrink as data arrives, normally
//   at up to a third of the bandwidth that the writes leave free.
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

class LinkShare {
 public:
  using Cause = ForwardCause;
  struct FlowId {
    Cause cause = Cause::kLag;
    RequestClass kind = RequestClass::kRead;
    int size_class = 0;
    auto operator<=>(const FlowId&) const = default;
  };
  struct Cost {
    FlowId flow;
    AnswerSizes::Guess guess;
    int64_t bytes = 0;                  // how many bytes in flight the read counts as
    uint64_t max_changes = UINT64_MAX;  // the most changes that a long poll may ask for
  };

  // `store` provides the current time and the local data, and must outlive this object.
  explicit LinkShare(const StoreView* store);
  ~LinkShare();

  Cost CostOf(const Query& query, Cause cause) const;
  // Like CostOf, but for a long poll without `since`. Its client must learn promptly where to
  // start, so the caller forwards it without calling Admit.
  Cost CostOfPosition(const Query& query, Cause cause) const;
  // Returns whether `read` may be forwarded now. If not, the read waits until TakeNext returns it.
  bool Admit(uint64_t read, const Cost& cost, Time arrived);
  // Removes and returns a waiting read that may now be forwarded, if there is one.
  std::optional<uint64_t> TakeNext();
  // Removes the read from the waiting reads, if it is among them.
  void Cancel(uint64_t read);

  // Records that a read was forwarded. The request counts as bytes in flight until it is answered,
  // lost or overdue, even if the read is served locally in the meantime.
  void Sent(uint64_t request, const Cost& cost);
  void Answered(uint64_t request, const AnswerSize& size);
  // Lost() stops waiting for the answer to one request. LoseAll() does so for all requests.
  void Lost(uint64_t request);
  void LoseAll();
  // Call this when a request times out. If the link has a backlog, the answer is still expected.
  // Otherwise the request counts as lost.
  void Expired(uint64_t request);
  // Call this when part of an answer has arrived, but not all of it.
  void AnswerIsArriving() { arriving_at_ = now(); }
  // Whether the answer to `request` may still be queued on the link. This is true if the request
  // still counts as in flight, and the link has not been seen idle since the request was sent.
  bool MayBeQueued(uint64_t request) const;

  // Records the reply to a probe, which is a short request that measures the link. The probe was
  // sent at `asked_at`, and its round trip was `took`. The reply reported the upstream's log
  // `index`.
  void Probed(Time asked_at, Duration took, const IdleRoundTrip& idle, protocol::LogIndex index);
  // Records that the reply to a probe is late, because other bytes are ahead of it on the link.
  void ProbeIsLate() { backlog_.NoteQueue(now(), true); }
  // Records that the log entries up to `index` have arrived. See Backlog::EntriesArrived.
  void EntriesArrived(int64_t bytes, protocol::LogIndex index, bool link_limits);
  // Records the arrival of a chunk of a snapshot, or of keys for a copy that a replica is loading.
  void StateArrived(int64_t bytes) { Earn(bytes); }

  LinkStatus status() const { return {backlog_.exists(now()), waiting_.size()}; }
  int64_t write_rate() const { return backlog_.write_rate(); }
  int64_t bytes_in_flight() const;
  // When to call TakeNext again if nothing arrives in the meantime.
  Time deadline() const;

 private:
  using Place = std::pair<Time, uint64_t>;  // when the read arrived, and its number
  struct Flow {
    Flow();

    int64_t window;
    int64_t in_flight = 0;
    Time full_at;  // when the bytes in flight last reached `window`
    Time answered_at;
    int64_t debt = 0;
    IdleRoundTrip fastest;  // the shortest recent time that an answer in this flow took
    std::set<Place> waiting;
  };
  struct Flight {
    Cost cost;  // `cost.bytes` is set to zero once the request no longer counts as in flight
    Time sent_at;
  };

  Time now() const { return store_.now(); }
  void Advance();
  void ReleaseOverdue();
  bool HasCapacity(const FlowId& id, const Flow& flow) const;
  int64_t MaxDebt() const;
  const Place& NextOf(const FlowId& id, const Flow& flow) const;
  void AdjustWindow(const Flight& flight);
  void Earn(int64_t bytes);
  void PayDebts(int64_t bytes);

  const StoreView& store_;
  AnswerSizes sizes_;
  int64_t bytes_per_change_;  // the average size of a change in the last page
  Backlog backlog_;
  Duration idle_round_trip_;
  Time idle_at_;      // the send time of the last probe that found the link idle
  Time arriving_at_;  // when AnswerIsArriving was last called

  std::map<FlowId, Flow> flows_;
  // Maps the number of each waiting read to its FlowId and arrival time.
  std::map<uint64_t, std::pair<FlowId, Time>> waiting_;
  std::map<uint64_t, Flight> flights_;  // the unanswered requests, by request number
  // The bytes of answers to unthrottled reads (any cause but kLag) that are still to be deducted
  // from the reads' share of the bandwidth. These bytes never delay the unthrottled reads, but
  // leave less bandwidth for the kLag reads.
  int64_t bypassed_ = 0;

  Time advanced_at_;
  Time backlog_at_;  // when the link last had a backlog
  // The bytes granted to reads in the current second, which ends at `second_ends_`, and in the
  // previous second.
  Time second_ends_;
  int64_t earned_now_ = 0;
  int64_t earned_before_ = 0;
  // `recent_bytes_` sums all bytes received during a backlog. `recent_spare_` sums only the bytes
  // that were not needed to keep up with ongoing writes. Both sums decay once a second.
  double recent_bytes_ = 0;
  double recent_spare_ = 0;
};

}  // namespace tidemark::server

#endif  // TIDEMARK_NODE_SERVER_LINK_LINK_THROTTLE_H_
