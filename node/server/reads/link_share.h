// Decides when a follower or a read replica may forward a read, whose answer shares the link with
// the entries (docs/internals/replicas.md, sharing a link).
//
// Reads of the same cause, class and size form a flow, and no flow waits for another. A window
// limits the answers that each flow has in flight. While the link has a backlog, each answer also
// adds to its flow's debt, which up to a third of the link's spare bytes pays off.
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
    int64_t bytes = 0;                  // of the flow's window
    uint64_t max_changes = UINT64_MAX;  // that a poll may ask for
  };

  // `store` gives the time and the copy, and must outlive this object.
  explicit LinkShare(const StoreView* store);
  ~LinkShare();

  Cost CostOf(const Query& query, Cause cause) const;
  // For a poll without a position. It must get that in time, so it is sent without Admit.
  Cost CostOfPosition(const Query& query, Cause cause) const;
  // Returns whether `read` may be forwarded now. Otherwise it waits until TakeNext returns it.
  bool Admit(uint64_t read, const Cost& cost, Time arrived);
  // Returns a waiting read that Admit would now let pass.
  std::optional<uint64_t> TakeNext();
  // The read waits no longer.
  void Cancel(uint64_t read);

  // A request keeps its place in the window until its answer, even if the copy has served its read.
  void Sent(uint64_t request, const Cost& cost);
  void Answered(uint64_t request, const AnswerSize& size);
  // No answer to the request is expected any more, or none to any request.
  void Lost(uint64_t request);
  void LoseAll();
  // The request has timed out. Its answer is still expected if the link has a backlog.
  void Expired(uint64_t request);
  // Bytes of an answer have arrived, and its end has not.
  void AnswerIsArriving() { arriving_at_ = now(); }
  // Whether the request keeps its place, and no later probe has found the link idle.
  bool MayBeQueued(uint64_t request) const;

  // A short question that was sent at `asked_at` has spent `took` on the link, and the upstream had
  // `index` then.
  void Probed(Time asked_at, Duration took, const IdleRoundTrip& idle, protocol::LogIndex index);
  // The reply to such a question is late, because other bytes are ahead of it.
  void ProbeIsLate() { backlog_.NoteQueue(now(), true); }
  // As in Backlog.
  void EntriesArrived(int64_t bytes, protocol::LogIndex index, bool link_limits);
  // A piece of a snapshot has arrived, or keys of a load.
  void StateArrived(int64_t bytes) { Earn(bytes); }

  int64_t write_rate() const { return backlog_.write_rate(); }
  int64_t bytes_in_flight() const;
  // When TakeNext may have a read, if nothing arrives before.
  Time deadline() const;

 private:
  using Place = std::pair<Time, uint64_t>;  // when the read arrived, and its number
  struct Flow {
    Flow();

    int64_t window;
    int64_t in_flight = 0;
    Time full_at;  // when the window last was
    Time answered_at;
    int64_t debt = 0;
    IdleRoundTrip fastest;  // of its answers
    std::set<Place> waiting;
  };
  struct Flight {
    Cost cost;  // its bytes are zero once it has given up its place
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
  int64_t bytes_per_change_;  // in the last page
  Backlog backlog_;
  Duration idle_round_trip_;
  Time idle_at_;      // when the last probe was sent that met no queue
  Time arriving_at_;  // AnswerIsArriving

  std::map<FlowId, Flow> flows_;
  std::map<uint64_t, std::pair<FlowId, Time>> waiting_;  // by read, with its arrival
  std::map<uint64_t, Flight> flights_;                   // by request
  int64_t bypassed_ = 0;  // the debt of the flows that never wait for it

  Time advanced_at_;
  Time backlog_at_;  // when there last was one
  // What the share has earned in this second and in the one before.
  Time second_ends_;
  int64_t earned_now_ = 0;
  int64_t earned_before_ = 0;
  // Decaying sums of what has arrived during the backlog, and of the part beyond the writes.
  double recent_bytes_ = 0;
  double recent_spare_ = 0;
};

}  // namespace tidemark::server

#endif  // TIDEMARK_NODE_SERVER_READS_LINK_SHARE_H_
