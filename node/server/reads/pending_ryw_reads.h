// The reads of this node's clients, other than a plain `read` ("ryw" is read-your-writes). query.h
// says what is read, demand.h how recent the data must be, and ryw_decision.h whether to serve,
// wait or redirect. This class gathers the facts for that decision and carries it out. A read that
// has to wait is decided again when a fact changes.
#ifndef TIDEMARK_NODE_SERVER_READS_PENDING_RYW_READS_H_
#define TIDEMARK_NODE_SERVER_READS_PENDING_RYW_READS_H_

#include <memory>
#include <optional>

#include "node/server/link/forward_limit.h"
#include "node/server/ports.h"
#include "node/server/reads/catch_up_forecast.h"
#include "node/server/reads/catch_up_requests.h"
#include "node/server/reads/commit_lag.h"
#include "node/server/reads/freshness.h"
#include "node/server/reads/proof.h"
#include "node/server/reads/read_counters.h"
#include "node/server/reads/ryw_decision.h"
#include "node/server/refusals.h"
#include "node/server/watches/watchers.h"

namespace tidemark::server {

class PendingRywReads {
 public:
  PendingRywReads(const NodeView* node, ReplyPort* clients, PeerPort* peers,
                  ReadIndexPort* read_index, Freshness* freshness, const ChangeHistory* history,
                  LaterWrites* writes);
  ~PendingRywReads();

  // Call this at the beginning of each step.
  void BeginStep() { proved_.BeginStep(); }
  // Serves, refuses or queues a read. `what` points into `request`, and the call moves from
  // `request`. Use AddPoll for a request for changes.
  void Add(protocol::ClientRequest* request, const Read& what,
           std::unique_ptr<Poll> poll = nullptr);
  void AddPoll(protocol::ClientRequest* request);

  // Report the outcome of raft's read `read_id`: a quorum has confirmed that this node leads, or
  // the leadership was lost first. Both return false if the read does not belong to this table.
  bool Confirmed(uint64_t read_id, Index committed);
  bool Lost(uint64_t read_id);
  // The leader's three possible answers to request `number`. Served: the leader has served the
  // read. Refused: the read's session or index does not belong to the leader's history.
  // CatchUpAnswered: the leader reports its commit index, which affects all waiting reads.
  void Served(uint64_t number, const NodeId& leader, ReadServed&& served);
  void Refused(uint64_t number, const NodeId& leader, const ReadRefused& refused);
  void CatchUpAnswered(uint64_t number, const NodeId& leader, const CatchUpReply& reply);
  // A reply from the leader has reported its commit index.
  void LeaderCommitted(Index committed);
  void SnapshotArrived(size_t bytes) { limit_->SnapshotArrived(bytes); }
  // The role, the term or the leader has changed: decides every waiting read again.
  void LeaderChanged();
  // The log may have changed, and may now have an entry that a session proves to be committed.
  void LogChanged();
  // Call this when the node has dropped its keys to load a snapshot. Every waiting read must then
  // also wait until the snapshot's last index is applied.
  void KeysDropped();
  // Answers the reads whose index is applied now.
  void Advanced();
  // Answers the reads for which the node is fresh enough now.
  void BecameFresh();
  // Resumes the reads that the forwarding limit no longer holds back, and the reads that were
  // waiting for a write that has now been answered. Returns false if there was nothing to resume.
  bool ForwardNext();
  // Answers the reads of class `kind` that earlier steps postponed because the class had used up
  // its per-step budget for replies.
  void AnswerPostponed(RequestClass kind);
  bool HasPostponed(RequestClass kind) const {
    return !postponed_.empty() && postponed_.Find(kind) != nullptr;
  }

  // The requests that wait for a change. After waking any of them, call DecideWoken or Advanced.
  Watchers& watchers() { return watchers_; }
  bool HasWoken() const { return watchers_.HasWoken(); }
  void DecideWoken();
  // Wakes all watchers. From now on, no request waits for a change.
  void Drain();

  void PassDeadlines();
  // Answers the reads that time out at or before `until`.
  void Expire(Time until);
  // Refuses all pending reads, because this node's state can no longer be trusted.
  void Suspend();

  Time deadline() const;
  // size() and bytes() leave out requests for changes, which have their own limits.
  size_t size() const { return waiting_.others().count; }
  size_t bytes() const { return waiting_.others().bytes; }
  size_t watches() const { return waiting_.polls().count + watchers_.size(); }
  // The number of reads that cannot be answered before a cluster is bootstrapped, because their
  // reply contains the cluster's id or they have a staleness bound.
  size_t need_cluster() const { return need_cluster_; }
  const ReadCounters& counters() const { return counters_; }
  LinkStatus link_status() const { return limit_->status(); }
  void CheckInvariants() const;

 private:
  enum class Asked { kNothing, kCatchUpRequest, kServe };
  struct OpenRead : Read {
    protocol::ClientRequest* request;
    std::unique_ptr<Poll> poll;
    uint64_t number;
    Time arrived;
    Index need;
    Waits<Time> ends;
    Moment fresh_as_of;  // the moment that its staleness bound requires, if it has one
    // Set only if the read has to wait:
    std::unique_ptr<protocol::ClientRequest> kept;  // owns `request`
    Asked asked = Asked::kNothing;                  // the unanswered request to the leader
    protocol::Reason reason = protocol::Reason::kFollowerBehind;  // why it was forwarded
    bool wait_was_limited = false;
    bool is_held_back = false;        // the forwarding limit is delaying it
    bool was_sent_to_leader = false;  // to the present leader
    Time first_forwarded = Time::Never();
    // For `explain` and for metrics:
    std::optional<protocol::Explanation> explanation;
    std::optional<protocol::LogIndex> mod_index_before;  // the key's mod index before the wait

    const Token& token() const { return request->session; }
    const std::optional<Duration>& bound() const { return demand.bounds->max_staleness; }
    const KeyRead* get() const { return std::get_if<KeyRead>(&query); }
    protocol::ChangesRequest& changes() const {
      return std::get<protocol::ChangesRequest>(request->body);
    }
    bool HasBounds() const {
      return bound() || demand.bounds->if_behind || demand.bounds->stale_if_error;
    }
    bool NeedsLevel2() const { return get() == nullptr || get()->meta || HasBounds(); }
    bool NeedsCluster() const { return request->from.in_session || get() == nullptr || bound(); }
  };
  template <typename Key>
  using Queue = WaitingReads<OpenRead>::Queue<Key>;

  Awaited AwaitedBy(const OpenRead& read) const;
  void NoteBound(OpenRead* read);
  RywSituation SituationOf(const OpenRead& read) const;
  Waits<bool> EndedWaits(const OpenRead& read) const;
  bool WaitingHelps(const OpenRead& read) const;
  // Whether the read's redirect is put off until a reply from the leader shows that this node lags
  // (see CommitLag). If only the connection is slow, a redirect would not be faster.
  bool AwaitsReply(const OpenRead& read) const;
  // Whether a read with a staleness bound should keep waiting for the leader's answer, instead of
  // failing as stale when its wait for freshness ends.
  bool AwaitsLeadersAnswer(const OpenRead& read) const;
  void UpdateLag();
  // The token that decides whether the read is refused: the session's, or the watch's position.
  const Token& Judged(const OpenRead& read) const;
  Prediction PredictionOf(const OpenRead& read) const;
  // Returns the bounds to put in the reply if there is an outage and stale_if_error allows a stale
  // answer. Otherwise returns nullopt.
  std::optional<protocol::ReadBounds> BoundsIfStale(const OpenRead& read) const;
  bool MayBeTooOld(const OpenRead& read) const;
  RywDecision Decide(const OpenRead& read);
  void DecideAgain(OpenRead* read);
  // REQUIRES: the read is in `waiting_` if and only if the decision makes it wait.
  void CarryOut(RywDecision decision, OpenRead* read);
  void Serve(OpenRead* read, const StoreView& state, protocol::Served&& served);
  void ServeProved(OpenRead* read);
  protocol::ServedByFollower ServedHere(const OpenRead& read) const;
  void Reply(OpenRead* read, ReadServed* found, protocol::Served&& served,
             const protocol::ReadBounds& bounds);
  void Refuse(OpenRead* read, protocol::Verdict verdict, const NodeId& leader, Index committed);
  void Fail(OpenRead* read, protocol::Error&& error);
  // Like Fail, for a read whose wait has run out.
  void GiveUp(OpenRead* read, protocol::Error&& error);
  ReplyPort PortFor(const OpenRead& read) const { return clients_.For(ClassOf(read.query)); }
  Time ExpiryOf(const OpenRead& read) const {
    return read.arrived + node_.options().request_timeout;
  }
  bool Full() const;
  OpenRead* Enter(OpenRead&& incoming);
  std::unique_ptr<OpenRead> Remove(OpenRead* read);
  void AwaitDeadline(OpenRead* read, Time after);

  // How long to wait at most for missing entries; nullopt until a round trip is measured.
  std::optional<Duration> LongestWaitForEntries() const;
  void AwaitEntries(OpenRead* read);
  void AwaitFreshness(OpenRead* read);
  void Forward(OpenRead* read, protocol::Reason reason);
  bool MayAsk(const OpenRead* read, Asked what) const;

  // pending_polls.cc
  void ServePoll(OpenRead* read, protocol::Served&& served);
  void LeaderServedPoll(OpenRead* read, ReadServed* found, protocol::Served&& served);
  // `is_fresh` means that `found` meets the staleness bound even when the bound is measured from
  // now.
  void ReplyOrAwaitChange(OpenRead* read, ReadServed* found, protocol::Served&& served,
                          bool is_fresh);
  void AwaitLaterWrites(OpenRead* read);
  void RepeatFrom(const protocol::Session& since, OpenRead* read);
  // Returns whether there is room for another watcher. If there is none, tries to evict a watcher
  // whose client has left.
  bool MayWatch(const OpenRead& read);

  // pending_observers.cc
  void Explain(RywDecision decision, OpenRead* read) const;
  // Updates the counters for a read that is being answered with `decision`.
  void Count(RywDecision decision, const OpenRead& read);
  // Counts a prevented stale read if, when the read arrived, this node's state would have given an
  // older answer than `found`.
  void CountIfPrevented(const OpenRead& read, const ReadServed& found);
  std::optional<protocol::LogIndex> ModIndexOf(const OpenRead& read) const;

  const NodeView& node_;
  ReplyPort& clients_;
  PeerPort& peers_;
  ReadIndexPort& read_index_;
  Freshness& freshness_;
  const ChangeHistory& history_;
  LaterWrites& later_writes_;

  WaitingReads<OpenRead> waiting_;
  // The constructor initializes the queues, because initializers here would instantiate each queue
  // in every source file that includes this header.
  Queue<Index> by_need_;           // reads whose `need` is not applied yet
  Queue<Index> by_token_;          // reads whose session token's index is not applied yet
  Queue<Index> awaiting_entries_;  // reads that wait here for missing entries, by `need`
  Queue<Moment> by_freshness_;
  Queue<Time> by_deadline_;
  Queue<Time> by_retry_;           // by when to repeat the request to the leader
  Queue<uint64_t> by_read_id_;     // by raft's id for the leadership confirmation
  Queue<uint64_t> by_write_;       // by PollStart::AwaitedWrite
  Queue<RequestClass> postponed_;  // reads that wait for a step with room for their answer
  size_t need_cluster_ = 0;

  CatchUpForecast forecast_;
  CommitLag lag_;
  const std::unique_ptr<ForwardLimit> limit_ = NewForwardLimit(&node_);
  CatchUpRequests catch_up_requests_{&node_, &peers_};
  ProvedState proved_{&node_};
  raft::LogPosition log_seen_;
  Watchers watchers_{&node_};
  bool draining_ = false;
  ReadCounters counters_;
};

}  // namespace tidemark::server

#endif  // TIDEMARK_NODE_SERVER_READS_PENDING_RYW_READS_H_
