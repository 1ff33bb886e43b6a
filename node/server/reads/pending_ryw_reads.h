// The reads of this node's clients, other than a plain `read`. query.h says what is read, demand.h
// what the reader demands, and ryw_decision.h what to do. This class gathers the facts for that
// decision and carries it out. A read that has to wait is decided again when a fact changes.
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
  // `what` points into `request`, which is moved from. Only AddPoll takes a request for changes.
  void Add(protocol::ClientRequest* request, const Read& what,
           std::unique_ptr<Poll> poll = nullptr);
  void AddPoll(protocol::ClientRequest* request);

  // About the read that raft calls `read_id`: a quorum has confirmed that this node leads, or the
  // leadership was lost before that. Returns false if the read does not belong to this table.
  bool Confirmed(uint64_t read_id, Index committed);
  bool Lost(uint64_t read_id);
  // The leader's answers to question `number`: it has served the read; it has refused the read's
  // session or index, which does not belong to its history; or it says what is committed, which
  // concerns all reads that wait.
  void Served(uint64_t number, const NodeId& leader, ReadServed&& served);
  void Refused(uint64_t number, const NodeId& leader, const ReadRefused& refused);
  void CatchUpAnswered(uint64_t number, const NodeId& leader, const CatchUpReply& reply);
  // A reply of the leader has named its commit index.
  void LeaderCommitted(Index committed);
  void SnapshotArrived(size_t bytes) { limit_->SnapshotArrived(bytes); }
  // The role, the term or the leader has changed: decides about every read again.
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
  // Answers the reads that earlier steps postponed because their class had spent its budget.
  void AnswerPostponed(RequestClass kind);
  bool HasPostponed(RequestClass kind) const {
    return !postponed_.empty() && postponed_.Find(kind) != nullptr;
  }

  // The requests that wait for a change. After some were woken, DecideWoken or Advanced must be
  // called.
  Watchers& watchers() { return watchers_; }
  bool HasWoken() const { return watchers_.HasWoken(); }
  void DecideWoken();
  // Wakes them all, and lets none wait for a change from now on.
  void Drain();

  void PassDeadlines();
  // Answers the reads whose time ends up to `until`.
  void Expire(Time until);
  // Refuses all pending reads, because this node's state can no longer be trusted.
  void Suspend();

  Time deadline() const;
  // Requests for changes have their own limits, and are not among these.
  size_t size() const { return waiting_.others().count; }
  size_t bytes() const { return waiting_.others().bytes; }
  size_t watches() const { return waiting_.polls().count + watchers_.size(); }
  // How many cannot be answered without a cluster: their answer names it, or has a bound.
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
    Moment fresh_as_of;  // what its bound demands, if it has one
    // Once it waits:
    std::unique_ptr<protocol::ClientRequest> kept;  // owns `request`
    Asked asked = Asked::kNothing;                  // what the leader has not answered yet
    protocol::Reason reason = protocol::Reason::kFollowerBehind;  // why it was forwarded
    bool wait_was_limited = false;
    bool is_held_back = false;        // by the limit on forwarded reads
    bool was_sent_to_leader = false;  // to the present leader
    Time first_forwarded = Time::Never();
    // For the observers:
    std::optional<protocol::Explanation> explanation;
    std::optional<protocol::LogIndex> mod_index_before;  // of its key here, when it began to wait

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
  // Whether the read is not to be redirected before a reply of the leader shows that this helps.
  bool AwaitsReply(const OpenRead& read) const;
  // Whether a read with a staleness bound should keep waiting for the leader's answer, instead of
  // failing as stale when its wait for freshness ends.
  bool AwaitsLeadersAnswer(const OpenRead& read) const;
  void UpdateLag();
  // The token by which the read is judged.
  const Token& Judged(const OpenRead& read) const;
  Prediction PredictionOf(const OpenRead& read) const;
  // The bounds of its reply, if an outage lets stale_if_error take the place of its bound.
  std::optional<protocol::ReadBounds> BoundsIfStale(const OpenRead& read) const;
  bool MayBeTooOld(const OpenRead& read) const;
  RywDecision Decide(const OpenRead& read);
  void DecideAgain(OpenRead* read);
  // REQUIRES: the read is in the table exactly if the decision lets it wait.
  void CarryOut(RywDecision decision, OpenRead* read);
  void Serve(OpenRead* read, const StoreView& state, protocol::Served&& served);
  void ServeProved(OpenRead* read);
  protocol::ServedByFollower ServedHere(const OpenRead& read) const;
  void Reply(OpenRead* read, ReadServed* found, protocol::Served&& served,
             const protocol::ReadBounds& bounds);
  void Refuse(OpenRead* read, protocol::Verdict verdict, const NodeId& leader, Index committed);
  void Fail(OpenRead* read, protocol::Error&& error);
  // The same for a read that has waited in vain.
  void GiveUp(OpenRead* read, protocol::Error&& error);
  ReplyPort PortFor(const OpenRead& read) const { return clients_.For(ClassOf(read.query)); }
  Time ExpiryOf(const OpenRead& read) const {
    return read.arrived + node_.options().request_timeout;
  }
  bool Full() const;
  OpenRead* Enter(OpenRead&& incoming);
  std::unique_ptr<OpenRead> Remove(OpenRead* read);
  void AwaitDeadline(OpenRead* read, Time after);

  // pending_questions.cc
  // How long missing entries may take. nullopt: no round trip was measured yet.
  std::optional<Duration> LongestWaitForEntries() const;
  void AwaitEntries(OpenRead* read);
  void AwaitFreshness(OpenRead* read);
  void Forward(OpenRead* read, protocol::Reason reason);
  bool MayAsk(const OpenRead* read, Asked what) const;

  // pending_polls.cc
  void ServePoll(OpenRead* read, protocol::Served&& served);
  void LeaderServedPoll(OpenRead* read, ReadServed* found, protocol::Served&& served);
  // `is_fresh`: the bound holds for what was `found` even if it counts back from now.
  void ReplyOrAwaitChange(OpenRead* read, ReadServed* found, protocol::Served&& served,
                          bool is_fresh);
  void AwaitLaterWrites(OpenRead* read);
  void RepeatFrom(const protocol::Session& since, OpenRead* read);
  // Takes the place of a client that has left, if there is no other.
  bool MayWatch(const OpenRead& read);

  // pending_observers.cc
  void Explain(RywDecision decision, OpenRead* read) const;
  // The read is answered as this decision says.
  void Count(RywDecision decision, const OpenRead& read);
  // Counts the read if this node's state at its arrival would not have given what was `found`.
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
  // An initializer here would instantiate each queue in every source that includes this header.
  Queue<Index> by_need_;           // while that is not applied
  Queue<Index> by_token_;          // the same for the index of the session token
  Queue<Index> awaiting_entries_;  // by need: those that were not redirected
  Queue<Moment> by_freshness_;
  Queue<Time> by_deadline_;
  Queue<Time> by_retry_;           // of the question to the leader
  Queue<uint64_t> by_read_id_;     // of the round that confirms that this node leads
  Queue<uint64_t> by_write_;       // PollStart::AwaitedWrite
  Queue<RequestClass> postponed_;  // until a step has room for their answer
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
