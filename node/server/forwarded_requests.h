// The requests that other nodes forward to this node because it leads.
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
#include "node/server/answer_budget.h"
#include "node/server/apply.h"
#include "node/server/node_view.h"
#include "node/server/outstanding.h"
#include "node/server/peer_messages.h"
#include "node/server/ports.h"
#include "node/server/reads/freshness.h"
#include "node/server/watches/change_history.h"
#include "protocol/command.h"

namespace tidemark::server {

class ForwardedRequests {
 public:
  ForwardedRequests(const NodeView* node, PeerPort* peers, LogPort* log, ReadIndexPort* read_index,
                    Freshness* freshness, const ChangeHistory* history, AnswerBudget* budget);

  // Answers the question now or later. A node that does not lead says so; nothing is forwarded
  // twice. A question that is repeated before it is answered (same node, boot id and number) is
  // kept only once.
  void Asked(const NodeId& from, const Question& question);

  // Refuses the question, because this node's state cannot be trusted.
  void Decline(const NodeId& from, const Question& question);
  // Refuses all questions from now on and forgets the pending ones. Their nodes will ask again, or
  // ask another leader.
  void Suspend();

  // If this node leads, appends what it could not append before: there is more room, its term has
  // begun, or a transfer of its leadership has failed. Refuses it if the disk is full by now.
  void RetryAppending();

  // Answers those that wait for the outcome of this command.
  void Applied(const AppliedCommand& done);
  // About the read that raft calls `read_id`: a quorum has confirmed that this node leads, or the
  // leadership was lost before that. Returns false if the read does not belong to this table.
  bool Confirmed(uint64_t read_id, Index committed);
  bool Lost(uint64_t read_id);
  // Answers what could not be answered before applied() rose.
  void Advanced();
  // Answers the reads that earlier steps postponed because their class had spent its budget.
  void AnswerPostponed(RequestClass kind);
  bool HasPostponed(RequestClass kind) const { return !postponed_[kind].empty(); }
  // If this node no longer leads, forgets the writes under way.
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
    Term term;  // in which this node last appended it
    std::vector<Requester> requesters;
  };
  using Writes = std::multimap<protocol::WriteName, Write>;
  using ReadAsk = std::variant<ForwardRead, ReadIndexRequest, CatchUpRequest>;
  // A read that waits for a quorum. Its number is raft's read id. When it expires, the asking node
  // has given up.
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
  // If the write was applied, answers with its outcome and returns true.
  bool AnswersFromState(const Requester& requester, const raft::Payload& command);
  void RefuseOrWaitForRoom(const Requester& requester, const ForwardWrite& ask);
  bool MayWaitForRoom(const ForwardWrite& ask) const;
  std::vector<std::pair<Requester, ForwardWrite>> TakeWaitingForRoom();
  // Their nodes will ask again.
  void ForgetWaitingForRoom() { TakeWaitingForRoom(); }
  Writes::iterator InFlight(const protocol::WriteId& id, const raft::Payload& command);
  void AskedToServe(const Requester& requester, const ForwardRead& ask);
  bool IsFreshFor(const ForwardRead& ask);
  void AskedToCatchUp(const Requester& requester, const CatchUpRequest& ask);
  void StartRead(const Requester& requester, ReadAsk ask);
  void ForgetGivenUp();
  // Serves a read after a quorum has confirmed that this node leads and has committed `committed`.
  void ServeConfirmed(const Requester& requester, ForwardRead serve, Index committed);
  // Serves a read whose index is applied, or refuses its session.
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

  // Keyed by the write's id, not by its index in the log: a node that leads twice may have had two
  // entries at one index, and must answer the askers of both. A client may use one id for two
  // commands, each of which has its own outcome. All openings are under the zero id.
  Writes proposed_;
  // Writes that wait for room, for this term's first entry to be committed, or for the end of a
  // transfer of the leadership.
  std::vector<std::pair<Requester, ForwardWrite>> waiting_for_room_;
  uint64_t waiting_bytes_ = 0;
  Outstanding<Unconfirmed> reads_;
  // Reads whose index is committed but not applied yet.
  std::multimap<Index, std::pair<Requester, ForwardRead>> by_need_;
  PerClass<std::deque<Postponed>> postponed_;
  std::set<Requester> waiting_;  // the askers in waiting_for_room_, reads_, by_need_ and postponed_
};

}  // namespace tidemark::server

#endif  // TIDEMARK_NODE_SERVER_FORWARDED_REQUESTS_H_
