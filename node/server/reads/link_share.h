// Decides when a follower or a read replica may forward a read. The answers share a network link
// with the log entries, and must not crowd them out (docs/internals/replicas.md, sharing a link).
//
// Reads with the same cause, request class and size class form a "flow", and no flow waits for
// another. Each flow has a window that limits the bytes of its answers in flight. While the link
// has a backlog, the bytes of each answer are also added to the flow's "debt", and a flow with too
// much debt waits. Up to a third of the bandwidth that the writes leave free goes to paying off the
// debts.
#ifndef TIDEMARK_NODE_SERVER_READS_LINK_SHARE_H_
#define TIDEMARK_NODE_SERVER_READS_LINK_SHARE_H_

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <utility>

#include "node/server/reads/answer_sizes.h"
#include "node/server/reads/backlog.h"
#include "node/server/reads/demand.h"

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
    int64_t bytes = 0;                  // how much of the flow's window the read occupies
    uint64_t max_changes = UINT64_MAX;  // the most changes that a poll may ask for
  };

  // `store` provides the current time and the local data, and must outlive this object.
  explicit LinkShare(const StoreView* store);
  ~LinkShare();

  Cost CostOf(const Query& query, Cause cause) const;
  // Like CostOf, for a poll without a start position. Such a poll is urgent, so it skips Admit.
  Cost CostOfPosition(const Query& query, Cause cause) const;
  // Returns whether `read` may be forwarded now. Otherwise it waits until TakeNext returns it.
  bool Admit(uint64_t read, const Cost& cost, Time arrived);
  // Returns a waiting read that Admit would now let pass.
  std::optional<uint64_t> TakeNext();
  // Removes the read from the waiting reads, if it is among them.
  void Cancel(uint64_t read);

  // A request counts against its flow's window until it is answered, lost or overdue. Serving the
  // read locally in the meantime does not release the request.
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
  // Whether the answer may still be queued on the link: the request still counts against its
  // window, and no later probe has found the link idle.
  bool MayBeQueued(uint64_t request) const;

  // Records a probe: a short request that was sent at `asked_at` and spent `took` on the link. Its
  // reply reported the upstream's log index, `index`.
  void Probed(Time asked_at, Duration took, const IdleRoundTrip& idle, protocol::LogIndex index);
  // Records that the reply to a probe is late, because other bytes are ahead of it on the link.
  void ProbeIsLate() { backlog_.NoteQueue(now(), true); }
  // See Backlog::EntriesArrived.
  void EntriesArrived(int64_t bytes, protocol::LogIndex index, bool link_limits);
  // Records the arrival of a piece of a snapshot, or of keys for a copy that a replica is loading.
  void StateArrived(int64_t bytes) { Earn(bytes); }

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
    Time full_at;  // when the window was last full
    Time answered_at;
    int64_t debt = 0;
    IdleRoundTrip fastest;  // the shortest recent time that an answer in this flow took
    std::set<Place> waiting;
  };
  struct Flight {
    Cost cost;  // `cost.bytes` is zero once the request no longer counts against the window
    Time sent_at;
  };

  Time now() const { return store_.now(); }
  void Advance();
  void ReleaseOverdue();
  bool HasRoom(const FlowId& id, const Flow& flow) const;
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
  // The flow and arrival time of each waiting read.
  std::map<uint64_t, std::pair<FlowId, Time>> waiting_;
  std::map<uint64_t, Flight> flights_;  // the unanswered requests, by request number
  // The combined debt, in bytes, of reads forwarded for a cause other than kLag. Debt never delays
  // these reads, but paying off their debt leaves less bandwidth for the kLag reads.
  int64_t bypassed_ = 0;

  Time advanced_at_;
  Time backlog_at_;  // when the link last had a backlog
  // The bytes granted to reads in the current second, which ends at `second_ends_`, and in the
  // previous second.
  Time second_ends_;
  int64_t earned_now_ = 0;
  int64_t earned_before_ = 0;
  // Decaying sums of the bytes received during the backlog: all bytes, and the bytes that exceed
  // the write rate.
  double recent_bytes_ = 0;
  double recent_spare_ = 0;
};

}  // namespace tidemark::server

#endif  // TIDEMARK_NODE_SERVER_READS_LINK_SHARE_H_
