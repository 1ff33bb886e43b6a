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
  ForwardedRequests(const NodeView* node, PeerPort* peer_port, LogPort* log_port,
                    ReadIndexPort* read_index_port, Freshness* freshness,
                    const ChangeHistory* change_history, ReplyBudget* reply_budget);

  // Handles a peer's request; the reply, if any, may come later. A non-leader replies NotLeader, so
  // nothing is forwarded twice. A retry of a pending request (same node, boot id and number) is
  // stored only once.
  void HandleRequest(const NodeId& from, const PeerRequest& peer_request);

  // Refuses a peer's request, because this node's state cannot be trusted.
  void RefuseRequest(const NodeId& from, const PeerRequest& peer_request);
  // Refuses the pending reads and leaves the pending writes unanswered, because this node's state
  // cannot be trusted. Their senders will retry.
  void FailAll();

  // If this node leads, retries the writes that it could not append. Call it when appending may
  // have become possible. A write may be refused instead, for example if the disk is full by now.
  void RetryAppending();

  // Notifies the nodes that forwarded this command. A node known to have the entry normally gets
  // only a commit notice. The others get the outcome, as far as the reply budget allows.
  void OnCommandApplied(const AppliedCommand& applied);
  // These two report the result of Raft's ReadIndex read `read_id`: a quorum confirmed that this
  // node leads, or the leadership was lost first. Both return false if the read is not in this
  // table.
  bool OnReadConfirmed(uint64_t read_id, Index commit_index);
  bool OnReadFailed(uint64_t read_id);
  // Serves the waiting reads whose `min_index` is now applied.
  void OnAppliedIndexAdvanced();
  // Answers the postponed reads of this request class until its reply budget is used up. Drops
  // expired reads.
  void ServePostponed(RequestClass request_class);
  bool HasPostponed(RequestClass request_class) const {
    return !postponed_reads_[request_class].empty();
  }
  // If this node no longer leads, drops the pending forwarded writes.
  void OnLeaderChanged();

 private:
  struct Requester {
    NodeId node;
    uint64_t boot_id = 0;
    uint64_t request_number = 0;
    auto operator<=>(const Requester&) const = default;
  };
  struct ProposedWrite {
    raft::Payload command;
    Term term;  // the term in which this node last appended the command
    std::vector<Requester> requesters;
  };
  using ProposedWrites = std::multimap<protocol::WriteName, ProposedWrite>;
  using ReadRequestBody = std::variant<ForwardRead, ReadIndexRequest, CatchUpRequest>;
  // A read that waits for a quorum's confirmation. Its number is Raft's read id. By the time it
  // expires, the requesting node has given up.
  struct UnconfirmedRead : TrackedRequest {
    Requester requester;
    ReadRequestBody request;
  };
  struct PostponedRead {
    Requester requester;
    ForwardRead request;
    Time expires_at;  // by then the requesting node has given up
  };

  void HandleForwardWrite(const Requester& requester, const ForwardWrite& request);
  // If the write was applied and its outcome is stored, answers the retry from the state machine
  // and returns true. The reply is dropped if it is long and this step's reply budget is used up.
  bool TryReplyFromStoredOutcome(const Requester& requester, const raft::Payload& command);
  void RefuseOrWaitForSpace(const Requester& requester, const ForwardWrite& request);
  bool MayWaitForSpace(const ForwardWrite& request) const;
  std::vector<std::pair<Requester, ForwardWrite>> TakeWaitingForSpace();
  // Drops the writes that wait to be appended. Their senders will retry.
  void DropWaitingForSpace() { TakeWaitingForSpace(); }
  ProposedWrites::iterator FindProposedWrite(const protocol::WriteId& id,
                                             const raft::Payload& command);
  void HandleForwardRead(const Requester& requester, const ForwardRead& request);
  bool CheckStalenessBound(const ForwardRead& request);
  void HandleCatchUpRequest(const Requester& requester, const CatchUpRequest& request);
  void StartReadIndex(const Requester& requester, ReadRequestBody request);
  void DropExpiredReads();
  // Serves a read after a quorum has confirmed that this node leads and has committed
  // `commit_index`.
  void ServeConfirmedRead(const Requester& requester, ForwardRead request, Index commit_index);
  // Serves a read whose `min_index` is applied, or refuses the read if its session token is
  // invalid.
  void ServeOrRefuse(const Requester& requester, const ForwardRead& request);
  template <typename Result>
  void SendReply(const Requester& requester, Result result,
                 RequestClass request_class = RequestClass::kRead) {
    waiting_requesters_.erase(requester);
    reply_budget_.Spend(request_class, ReplyBytes(result));
    peer_port_.SendReply(requester.node, requester.boot_id, requester.request_number,
                         std::move(result));
  }

  const NodeView& node_;
  PeerPort& peer_port_;
  LogPort& log_port_;
  ReadIndexPort& read_index_port_;
  Freshness& freshness_;
  const ChangeHistory& change_history_;
  ReplyBudget& reply_budget_;

  // The proposed writes, keyed by write id. They are not keyed by log index, because a node that
  // leads twice may reuse an index. One id can have several commands: a client may reuse an id, and
  // the commands that register a writer all have id zero.
  ProposedWrites proposed_writes_;
  // Writes that cannot be appended yet. They wait, for example, for log space, for this term's
  // first entry to be committed, or for a leadership transfer to end.
  std::vector<std::pair<Requester, ForwardWrite>> waiting_for_space_;
  uint64_t waiting_write_bytes_ = 0;
  PendingRequestTable<UnconfirmedRead> unconfirmed_reads_;
  // Reads whose `min_index` is committed but not applied yet, keyed by that index.
  std::multimap<Index, std::pair<Requester, ForwardRead>> reads_by_min_index_;
  PerRequestClass<std::deque<PostponedRead>> postponed_reads_;
  // The requesters in waiting_for_space_, unconfirmed_reads_, reads_by_min_index_ and
  // postponed_reads_.
  std::set<Requester> waiting_requesters_;
};

}  // namespace tidemark::server

#endif  // TIDEMARK_NODE_SERVER_FORWARDED_REQUESTS_H_
