// The read-your-writes reads of this node's clients: of a key, of a page of keys, or of changes.
// Each is decided on arrival; only those that cannot be answered at once are kept here.
#ifndef TIDEMARK_NODE_SERVER_READS_PENDING_RYW_READS_H_
#define TIDEMARK_NODE_SERVER_READS_PENDING_RYW_READS_H_

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string_view>
#include <utility>

#include "common/base/time.h"
#include "node/server/node_view.h"
#include "node/server/outstanding.h"
#include "node/server/ports.h"
#include "node/server/reads/catch_up_forecast.h"
#include "node/server/reads/catch_up_requests.h"
#include "node/server/reads/change_history.h"
#include "node/server/reads/freshness.h"
#include "node/server/reads/listing.h"
#include "node/server/reads/proof.h"
#include "node/server/reads/read_counters.h"
#include "node/server/reads/read_window.h"
#include "node/server/reads/ryw_decision.h"
#include "node/server/reads/verdict.h"
#include "node/server/reads/watchers.h"
#include "protocol/requests.h"

namespace tidemark::server {

class PendingRywReads {
 public:
  PendingRywReads(const NodeView* node, ReplyPort* clients, PeerPort* peers,
                  ReadIndexPort* read_index, Freshness* freshness, const ChangeHistory* history);

  // Call this at the beginning of each step.
  void BeginStep() { proved_.BeginStep(); }
  // With a `listing`, that is read instead of the request's key.
  void Add(protocol::ClientRef&& from, protocol::RywReadRequest&& request, const Token& token,
           std::unique_ptr<Listing> listing = nullptr);
  void Add(protocol::ClientRef&& from, protocol::ScanRequest&& request, const Token& token);
  void Add(protocol::ClientRef&& from, protocol::ChangesRequest&& request, const Token& token);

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
  // The role, the term or the leader has changed: decides about every read again.
  void LeaderChanged();
  // The log may have changed, and may now have an entry that a session proves to be committed.
  void LogChanged();
  // Answers the reads whose index is applied now.
  void Advanced();
  // Answers the reads for which the node is fresh enough now.
  void BecameFresh();
  // Forwards the reads for which their window has room now. Returns whether there were any.
  bool ForwardNext();
  // Answers the reads that earlier steps postponed because their class had spent its budget.
  void AnswerPostponed(RequestClass kind);
  bool HasPostponed(RequestClass kind) const { return !postponed_[kind].empty(); }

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
  size_t size() const { return pending_.size() - watches_; }
  size_t bytes() const { return bytes_; }
  size_t watches() const { return watches_ + watchers_.size(); }
  // How many cannot be answered without a cluster: their answer names it, or has a bound.
  size_t need_cluster() const { return need_cluster_; }
  const ReadCounters& counters() const { return counters_; }

 private:
  // What deciding and answering a read needs. It only refers to the request, because most reads are
  // answered when they arrive, and need no copy.
  struct Read {
    protocol::ClientRef& from;
    protocol::RywReadRequest& request;
    const Token& token;
    Index need;
    Time arrived;
    Time wait_until;
    std::optional<protocol::Explanation> explanation;
    std::unique_ptr<Listing> listing;
    Moment fresh_as_of;                   // what its bound demands, if it has one
    Time fresh_deadline = Time::Never();  // so long it waits for that
    // If it had to wait: the version that its key had here when it arrived.
    std::optional<protocol::LogIndex> mod_index_before;

    bool watches() const { return listing != nullptr && listing->watch; }
    // Health checks and the judging of tokens read the key "".
    bool IsCounted() const { return !watches() && std::string_view(request.key) != R"("")"; }
    bool NeedsLevel2() const {
      return listing != nullptr || request.meta || request.bounds != protocol::ReadBounds();
    }
    // REQUIRES: NeedsLevel2().
    raft::Level level() const {
      return listing && listing->scan ? LevelFor(*listing->scan) : kQueryLevel;
    }
    bool NeedsCluster() const {
      return from.in_session || listing != nullptr || request.bounds.max_staleness;
    }
  };
  // The request of a read that waits.
  struct Kept {
    protocol::ClientRef kept_from;
    protocol::RywReadRequest kept_request;
    Token kept_token;
  };
  struct Pending : OutstandingRequest, private Kept, Read {
    // Takes the request that `read` refers to.
    explicit Pending(Read* read);
    Pending(const Pending&) = delete;
    Pending& operator=(const Pending&) = delete;

    // The question about this read that the leader has not answered yet.
    enum class Asked { kNothing, kCatchUpRequest, kServe } asked = Asked::kNothing;
    uint64_t read_id = 0;  // raft's id, if this node leads; otherwise zero
    protocol::Reason reason = protocol::Reason::kFollowerBehind;  // why it was forwarded
    bool wait_deadline_set = false;
    Time first_forwarded = Time::Never();

    size_t SizeBytes() const;
  };
  using ByIndex = std::set<std::pair<Index, uint64_t>>;

  ReplyPort PortFor(const Read& read) const {
    return read.listing ? clients_.For(ClassOf(read.listing->scan, read.listing->watch)) : clients_;
  }
  Pending* Enter(uint64_t number, Read* incoming);
  // Removes the read and returns it.
  std::unique_ptr<Pending> Remove(Pending* read);
  bool Full() const;
  // Notes what the read's bound demands.
  void Bound(Read* read);
  // Whether the node meets that bound, or an outage lets stale_if_error take its place.
  bool IsFreshFor(const Read& read) const;
  std::optional<protocol::ReadBounds> BoundsIfStale(const Read& read) const;
  // For a read that is served now.
  void MarkIfStale(Read* read);
  // The token by which the read is judged.
  const Token& Judged(const Read& read) const;
  RywSituation SituationOf(const Read& read) const;
  RywDecision Decide(const Read& read);
  Prediction PredictionOf(const Read& read) const;
  // Decides about a pending read again.
  void DecideAgain(Pending* read);
  void DecideReached(ByIndex* reads);
  void DecideAwaitingEntries();
  void Explain(RywDecision decision, Read* read) const;

  // Answers a read that is not, or no longer, in the table. REQUIRES: AnsweredAtOnce(decision).
  void Answer(RywDecision decision, Read* read);
  protocol::ServedByFollower ServedHere(const Read& read) const;
  void Serve(Read* read, protocol::Served&& served);
  void ServeProved(Read* read);
  void Refuse(Read* read, protocol::Verdict verdict, const NodeId& leader, Index committed);
  // Replies with `value`, or with an error if the key is missing.
  void ReplyValue(Read* read, std::optional<std::string_view> value, protocol::Served&& served,
                  const std::optional<protocol::Session>& session,
                  const std::optional<protocol::KeyMeta>& meta);
  // Count a read that is served, or refused, in this way.
  void CountServed(const Read& read, uint64_t* way);
  static void CountRefused(const Read& read, uint64_t* way) { *way += read.IsCounted() ? 1 : 0; }
  // Counts the read if this node's state at its arrival would not have given `value`.
  void CountIfPrevented(const Read& read, std::optional<std::string_view> value);
  protocol::LogIndex ModIndexOf(const Read& read) const;
  protocol::Error Overdue(const Read& read);
  void Reply(Read* read, protocol::ReplyBody&& body,
             const std::optional<protocol::Session>& session = {});

  // pending_listings.cc
  void ServeListing(Read* read, protocol::Served&& served);
  // `is_fresh`: the bound holds for what was `found` even if it counts back from now.
  void ReplyListing(Read* read, ReadServed&& found, protocol::Served&& served, bool is_fresh);
  void AwaitChange(Read* read, const protocol::Session& since);
  // Takes the place of a client that has left, if there is no other.
  bool MayWatch(const Read& read);

  // REQUIRES: not AnsweredAtOnce(decision).
  void AwaitWhatIsMissing(RywDecision decision, Pending* read);
  void Confirm(Pending* read);
  void AwaitEntries(Pending* read);
  void AwaitFreshness(Pending* read);
  void LimitWait(Pending* read);
  void Forward(Pending* read, protocol::Reason reason);
  // Returns false if the read has to wait for its window. Otherwise notes that it is forwarded.
  bool EnterWindow(Pending* read);
  bool MayAsk(const Pending& read, Pending::Asked what) const;
  void SetAsked(Pending* read, Pending::Asked what);

  const NodeView& node_;
  ReplyPort& clients_;
  PeerPort& peers_;
  ReadIndexPort& read_index_;
  Freshness& freshness_;
  const ChangeHistory& history_;

  Outstanding<Pending> pending_;
  size_t bytes_ = 0;
  size_t need_cluster_ = 0;
  size_t watches_ = 0;        // how many of them ask for changes
  size_t watch_bytes_ = 0;    // of their texts
  ByIndex by_need_;           // reads whose `need` is not applied yet
  ByIndex by_token_;          // reads whose session's index is not applied yet
  ByIndex awaiting_entries_;  // by need: reads that wait for entries, not for the leader's answer
  std::set<std::pair<Time, uint64_t>> by_wait_;
  std::set<std::pair<Moment, uint64_t>> by_freshness_;
  PerClass<std::set<uint64_t>> postponed_;  // wait only for a step that has room for their answer
  std::map<uint64_t, uint64_t> by_read_id_;
  PerClass<ReadWindow> windows_;

  CatchUpForecast forecast_;
  CatchUpRequests catch_up_requests_;
  ProvedState proved_;
  raft::LogPosition log_seen_;
  Watchers watchers_;
  bool draining_ = false;
  ReadCounters counters_;
};

}  // namespace tidemark::server

#endif  // TIDEMARK_NODE_SERVER_READS_PENDING_RYW_READS_H_
