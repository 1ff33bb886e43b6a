// The leader's handling of the requests that other nodes forward to it.
#ifndef TIDEMARK_NODE_SERVER_FORWARDED_REQUESTS_H_
#define TIDEMARK_NODE_SERVER_FORWARDED_REQUESTS_H_

#include <cstdint>
#include <deque>
#include <map>
#include <set>
#include <utility>
#include <variant>
#include <vector>

#include "common/base/time.h"
#include "node/server/apply.h"
#include "node/server/node_view.h"
#include "node/server/peer_messages.h"
#include "node/server/pending_request_table.h"
#include "node/server/ports.h"
#include "node/server/reads/freshness.h"
#include "node/server/reply_budget.h"
#include "node/server/watches/change_history.h"
#include "protocol/command.h"

namespace tidemark::server {

class ForwardedRequests {
 public:
  ForwardedRequests(const NodeView* node, PeerPort* peers, LogPort* log, ReadIndexPort* read_index,
                    Freshness* freshness, const ChangeHistory* history, AnswerBudget* budget);

  // Handles a peer's request; the reply, if any, may come later. A non-leader replies NotLeader, so
  // nothing is forwarded twice. A retry of a pending request (same node, boot id and number) is
  // stored only once.
  void Asked(const NodeId& from, const PeerRequest& peer_request);

  // Refuses a peer's request, because this node's state cannot be trusted.
  void Decline(const NodeId& from, const PeerRequest& peer_request);
  // Refuses the pending reads and leaves the pending writes unanswered, because this node's state
  // cannot be trusted. Their senders will retry.
  void Suspend();

  // If this node leads, retries the writes that it could not append. Call it when appending may
  // have become possible. A write may be refused instead, for example if the disk is full by now.
  void RetryAppending();

  // Notifies the nodes that forwarded this command. A node known to have the entry normally gets
  // only a commit notice. The others get the outcome, as far as the reply budget allows.
  void Applied(const AppliedCommand& done);
  // These two report the result of Raft's ReadIndex read `read_id`: a quorum confirmed that this
  // node leads, or the leadership was lost first. Both return false if the read is not in this
  // table.
  bool Confirmed(uint64_t read_id, Index committed);
  bool Lost(uint64_t read_id);
  // Serves the waiting reads whose required index is now applied.
  void Advanced();
  // Answers the postponed reads of this request class until its reply budget is used up. Drops
  // expired reads.
  void AnswerPostponed(RequestClass kind);
  bool HasPostponed(RequestClass kind) const { return !postponed_[kind].empty(); }
  // If this node no longer leads, drops the pending forwarded writes.
  void LeaderChanged();

 private:
  struct Requester {
    NodeId node;
    uint64_t boot_id = 0;
    uint64_t number = 0;
    auto operator<=>(const Requester&) const = default;
  };
  struct Write {
    raft::Payload command;
    Term term;  // the term in which this node last appended the command
    std::vector<Requester> requesters;
  };
  using Writes = std::multimap<protocol::WriteName, Write>;
  using ReadAsk = std::variant<ForwardRead, ReadIndexRequest, CatchUpRequest>;
  // A read that waits for a quorum's confirmation. Its number is Raft's read id. By the time it
  // expires, the requesting node has given up.
  struct Unconfirmed : OutstandingRequest {
    Requester requester;
    ReadAsk ask;
  };
  struct Postponed {
    Requester requester;
    ForwardRead ask;
    Time expires;  // by then the asking node has given up
  };

  void ProposeFor(const Requester& requester, const ForwardWrite& ask);
  // If the write was applied and its outcome is stored, answers the retry from the state machine
  // and returns true. The reply is dropped if it is long and this step's reply budget is used up.
  bool AnswersFromState(const Requester& requester, const raft::Payload& command);
  void RefuseOrWaitForSpace(const Requester& requester, const ForwardWrite& ask);
  bool MayWaitForSpace(const ForwardWrite& ask) const;
  std::vector<std::pair<Requester, ForwardWrite>> TakeWaitingForSpace();
  // Drops the writes that wait to be appended. Their senders will retry.
  void ForgetWaitingForSpace() { TakeWaitingForSpace(); }
  Writes::iterator InFlight(const protocol::WriteId& id, const raft::Payload& command);
  void AskedToServe(const Requester& requester, const ForwardRead& ask);
  bool IsFreshFor(const ForwardRead& ask);
  void AskedToCatchUp(const Requester& requester, const CatchUpRequest& ask);
  void StartRead(const Requester& requester, ReadAsk ask);
  void ForgetGivenUp();
  // Serves a read after a quorum has confirmed that this node leads and has committed `committed`.
  void ServeConfirmed(const Requester& requester, ForwardRead serve, Index committed);
  // Serves a read whose required index is applied, or refuses the read if its session token is
  // invalid.
  void ServeOrRefuse(const Requester& requester, const ForwardRead& ask);
  template <typename Result>
  void Answer(const Requester& requester, Result result, RequestClass kind = RequestClass::kRead) {
    waiting_.erase(requester);
    budget_.Spend(kind, AnswerBytes(result));
    peers_.Answer(requester.node, requester.boot_id, requester.number, std::move(result));
  }

  const NodeView& node_;
  PeerPort& peers_;
  LogPort& log_;
  ReadIndexPort& read_index_;
  Freshness& freshness_;
  const ChangeHistory& history_;
  AnswerBudget& budget_;

  // The proposed writes, keyed by write id. They are not keyed by log index, because a node that
  // leads twice may reuse an index. One id can have several commands: a client may reuse an id, and
  // the commands that register a writer all have id zero.
  Writes proposed_;
  // Writes that cannot be appended yet. They wait, for example, for log space, for this term's
  // first entry to be committed, or for a leadership transfer to end.
  std::vector<std::pair<Requester, ForwardWrite>> waiting_for_space_;
  uint64_t waiting_bytes_ = 0;
  Outstanding<Unconfirmed> reads_;
  // Reads whose required index is committed but not applied yet, keyed by that index.
  std::multimap<Index, std::pair<Requester, ForwardRead>> by_need_;
  PerClass<std::deque<Postponed>> postponed_;
  // The requesters in waiting_for_space_, reads_, by_need_ and postponed_.
  std::set<Requester> waiting_;
};

}  // namespace tidemark::server

#endif  // TIDEMARK_NODE_SERVER_FORWARDED_REQUESTS_H_
