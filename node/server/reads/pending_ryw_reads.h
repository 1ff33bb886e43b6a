// The read-your-writes reads of this node's clients. Each is decided on arrival; only those that
// cannot be answered at once are kept here.
#ifndef TIDEMARK_NODE_SERVER_READS_PENDING_RYW_READS_H_
#define TIDEMARK_NODE_SERVER_READS_PENDING_RYW_READS_H_

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <utility>

#include "common/base/time.h"
#include "node/server/node_view.h"
#include "node/server/outstanding.h"
#include "node/server/ports.h"
#include "node/server/reads/catch_up_forecast.h"
#include "node/server/reads/catch_up_requests.h"
#include "node/server/reads/proof.h"
#include "node/server/reads/ryw_decision.h"
#include "node/server/reads/verdict.h"
#include "protocol/requests.h"

namespace tidemark::server {

class PendingRywReads {
 public:
  PendingRywReads(const NodeView* node, ReplyPort* clients, PeerPort* peers,
                  ReadIndexPort* read_index);

  // Call this at the beginning of each step.
  void BeginStep() { proved_.BeginStep(); }
  void Add(ClientRef&& from, RywReadRequest&& request, const Token& token);

  // About the read that raft calls `read_id`: a quorum has confirmed that this node leads, or the
  // leadership was lost before that. Returns false if the read does not belong to this table.
  bool Confirmed(uint64_t read_id, raft::Index committed);
  bool Lost(uint64_t read_id);
  // The leader's answers to question `number`: it has served the read; it has refused the read's
  // session or index, which does not belong to its history; or it says what is committed, which
  // concerns all reads that wait.
  void Served(uint64_t number, const raft::NodeId& leader, const ReadServed& served);
  void Refused(uint64_t number, const raft::NodeId& leader, const ReadRefused& refused);
  void CatchUpAnswered(uint64_t number, const raft::NodeId& leader, const CatchUpReply& reply);
  // The role, the term or the leader has changed: decides about every read again.
  void LeaderChanged();
  // The log may have changed, and may now have an entry that a session proves to be committed.
  void LogChanged();
  // Answers the reads whose index is applied now.
  void Advanced();
  // Answers the reads that the last step postponed because it had sent enough.
  void AnswerPostponed();
  bool HasPostponed() const { return !postponed_.empty(); }
  void PassDeadlines();
  // Answers the reads whose time ends up to `until`.
  void Expire(Time until);
  // Refuses all pending reads, because this node's state can no longer be trusted.
  void Suspend();

  Time deadline() const;
  size_t size() const { return pending_.size(); }
  size_t bytes() const { return bytes_; }
  // How many of them are in a session, so that their answer must name the cluster.
  size_t in_session() const { return in_session_; }

 private:
  // What deciding and answering a read needs. It only refers to the request, because most reads are
  // answered when they arrive, and need no copy.
  struct Read {
    ClientRef& from;
    RywReadRequest& request;
    const Token& token;
    raft::Index need;
    Time arrived;
    Time wait_until;
    std::optional<Explanation> explanation;
  };
  // The request of a read that waits.
  struct Kept {
    ClientRef kept_from;
    RywReadRequest kept_request;
    Token kept_token;
  };
  struct Pending : OutstandingRequest, private Kept, Read {
    // Takes the request that `read` refers to.
    explicit Pending(Read* read);
    Pending(const Pending&) = delete;
    Pending& operator=(const Pending&) = delete;

    // The question about this read that the leader has not answered yet.
    enum class Asked { kNothing, kCatchUpRequest, kServe } asked = Asked::kNothing;
    uint64_t read_id = 0;                     // raft's id, if this node leads; otherwise zero
    Reason reason = Reason::kFollowerBehind;  // why it was forwarded
    bool patience_set = false;

    size_t SizeBytes() const;
  };
  using ByIndex = std::set<std::pair<raft::Index, uint64_t>>;

  Pending* Enter(uint64_t number, Read* incoming);
  // Removes the read and returns it.
  std::unique_ptr<Pending> Remove(Pending* read);
  bool Full() const;
  RywSituation SituationOf(const Read& read) const;
  RywDecision Decide(const Read& read);
  Prospect ProspectOf(const Read& read) const;
  // Decides about a pending read again.
  void DecideAgain(Pending* read);
  void DecideReached(ByIndex* reads);
  void DecideHopeful();
  void Explain(RywDecision decision, Read* read) const;

  // Answers a read that is not, or no longer, in the table. REQUIRES: AnsweredAtOnce(decision).
  void Answer(RywDecision decision, Read* read);
  ServedByFollower ServedHere(const Read& read) const;
  void Serve(Read* read, server::Served&& served);
  void ServeProved(Read* read);
  void Refuse(Read* read, kv::Verdict verdict, const raft::NodeId& leader, raft::Index committed);
  // Replies with `value`, or with an error if the key is missing.
  void ReplyValue(Read* read, std::optional<std::string_view> value, server::Served&& served,
                  const std::optional<kv::Session>& session);
  void Reply(Read* read, ReplyBody&& body, const std::optional<kv::Session>& session = {});

  // REQUIRES: not AnsweredAtOnce(decision).
  void AwaitWhatIsMissing(RywDecision decision, Pending* read);
  void Confirm(Pending* read);
  void AwaitEntries(Pending* read);
  void LimitWait(Pending* read);
  void Forward(Pending* read, Reason reason);
  bool MayAsk(const Pending& read, Pending::Asked what) const;
  void SetAsked(Pending* read, Pending::Asked what);

  const NodeView& node_;
  ReplyPort& clients_;
  PeerPort& peers_;
  ReadIndexPort& read_index_;

  Outstanding<Pending> pending_;
  size_t bytes_ = 0;
  size_t in_session_ = 0;
  ByIndex by_need_;   // reads whose `need` is not applied yet
  ByIndex by_token_;  // reads whose session's index is not applied yet
  ByIndex hopeful_;   // by need: reads that wait for entries, not for the leader's answer
  std::set<std::pair<Time, uint64_t>> by_wait_;
  std::set<uint64_t> postponed_;  // could be answered with a value in the next step
  std::map<uint64_t, uint64_t> by_read_id_;

  CatchUpForecast forecast_;
  CatchUpRequests catch_up_requests_;
  ProvedState proved_;
  raft::LogPosition log_seen_;
};

}  // namespace tidemark::server

#endif  // TIDEMARK_NODE_SERVER_READS_PENDING_RYW_READS_H_
