#include "node/server/forwarded_requests.h"

#include <algorithm>
#include <memory>
#include <optional>
#include <utility>
#include <variant>

#include "common/base/assert.h"
#include "common/base/overloaded.h"
#include "node/kv/commands/command_bytes.h"
#include "node/server/reads/query.h"
#include "node/server/reads/verdict.h"
#include "node/server/replies.h"

namespace tidemark::server {

namespace {

bool IsApplied(const NodeView& node, const protocol::OpenWriter& opening) {
  bool applied = false;
  node.state().writers().nodes().ForEach([&](protocol::LogIndex, const kv::Writer& writer) {
    const protocol::OpenWriter& own = writer.opened_as;
    applied = applied || (own.node == opening.node && own.incarnation == opening.incarnation &&
                          own.number >= opening.number);
  });
  return applied;
}

bool IsInTail(const NodeView& node, const raft::Payload& command) {
  const raft::Log& log = node.log();
  for (Index at = node.applied().Next(); at <= log.last_index(); at = at.Next()) {
    const auto* other = std::get_if<raft::Payload>(&log.At(at)->body);
    if (other != nullptr && *other == command) return true;
  }
  return false;
}

// Returns whether `command` is a redundant registration of a node as a writer. It is redundant if
// it is already in the log, or if it or a later one was applied. O(number of unapplied entries).
bool IsKnownOpening(const NodeView& node, const raft::Payload& command) {
  if (!kv::OpensWriter(command)) return false;
  const protocol::Command decoded = kv::CommandIn(command);
  return IsApplied(node, std::get<protocol::OpenWriter>(decoded.operation)) ||
         IsInTail(node, command);
}

// Returns whether the stored outcome of `command` is short enough to send even if this step's reply
// budget is used up. Otherwise short outcomes could wait indefinitely behind long ones.
bool HasShortOutcome(const NodeView& node, const raft::Payload& command) {
  constexpr size_t kShort = 1'000;
  const protocol::WriteId id = kv::IdOf(command);
  const kv::WriterSet& writers = node.state().writers().Of(kv::HasClientsId(command));
  const kv::Writer* const writer = writers.Find(id.writer);
  return writers.ResultBytes(*writer->outcomes.Find(id.seq), command.size()) <= kShort;
}

}  // namespace

ForwardedRequests::ForwardedRequests(const NodeView* node, PeerPort* peers, LogPort* log,
                                     ReadIndexPort* read_index, Freshness* freshness,
                                     const ChangeHistory* history, AnswerBudget* budget)
    : node_(*node),
      peers_(*peers),
      log_(*log),
      read_index_(*read_index),
      freshness_(*freshness),
      history_(*history),
      budget_(*budget) {}

void ForwardedRequests::Asked(const NodeId& from, const PeerRequest& peer_request) {
  const Requester requester{from, peer_request.boot_id, peer_request.number};
  if (!node_.leads()) return Answer(requester, NotLeader{node_.leader()});
  if (waiting_.contains(requester)) return;
  std::visit(Overloaded{[&](const ForwardWrite& ask) { ProposeFor(requester, ask); },
                        [&](const CatchUpRequest& ask) { AskedToCatchUp(requester, ask); },
                        [&](const ForwardRead& ask) { AskedToServe(requester, ask); },
                        [&](const ReadIndexRequest& ask) { StartRead(requester, ask); },
                        [&](const ForwardTransfer& ask) {
                          if (!log_.HandOver(ask.to)) Answer(requester, TransferRefused{});
                        }},
             peer_request.ask);
}

void ForwardedRequests::Decline(const NodeId& from, const PeerRequest& peer_request) {
  Answer({from, peer_request.boot_id, peer_request.number}, NotLeader{});
}

void ForwardedRequests::Suspend() {
  reads_.ForEach(
      [this](Unconfirmed* read) { Answer(reads_.Remove(read)->requester, NotLeader{}); });
  for (const auto& [need, read] : by_need_) Answer(read.first, NotLeader{});
  by_need_.clear();
  for (const RequestClass kind : kRequestClasses) {
    for (const Postponed& read : std::exchange(postponed_[kind], {}))
      Answer(read.requester, NotLeader{});
  }
  // Keep the proposed writes and drop only their requesters. Otherwise each write would be appended
  // again when its sender retries.
  for (auto& [name, write] : proposed_) write.requesters.clear();
  ForgetWaitingForSpace();
  waiting_.clear();
}

// Proposes a forwarded write, unless it was already proposed in this term or its outcome is stored.
// A duplicate would only return the first outcome. But with slow followers all nodes retry, and
// duplicates would be appended faster than they are committed.
void ForwardedRequests::ProposeFor(const Requester& requester, const ForwardWrite& ask) {
  TM_ASSERT(node_.leads());
  // Ignore a forwarded Tick, a command that advances the replicated clock. No correct node forwards
  // one, and it could count time that this leader's own ticks also count.
  if (kv::IsTick(ask.command)) return;
  // Ignore a repeated request to register a node as a writer. It needs no reply: the sender retries
  // until it has applied the entry.
  if (IsKnownOpening(node_, ask.command)) return;
  if (AnswersFromState(requester, ask.command)) return;
  const protocol::WriteId id = kv::IdOf(ask.command);
  auto write = InFlight(id, ask.command);
  const bool to_append = write == proposed_.end() || write->second.term != node_.raft().term();
  if (to_append && !log_.CanAppend(ask.command)) return RefuseOrWaitForSpace(requester, ask);
  if (write == proposed_.end()) write = proposed_.emplace(id.name(), Write{ask.command});
  if (to_append) log_.Propose(ask.command);
  write->second.term = node_.raft().term();
  // A request to register a node as a writer gets no reply, because that node must apply the entry
  // itself before it can write.
  if (id.writer == 0) return;
  auto& requesters = write->second.requesters;
  if (std::ranges::count(requesters, requester) == 0) requesters.push_back(requester);
}

// Answers a retried write from its stored outcome; returns false if there is none. A long reply is
// dropped if this step's budget is spent. The sender then retries, or applies the entry itself.
bool ForwardedRequests::AnswersFromState(const Requester& requester, const raft::Payload& command) {
  if (kv::OpensWriter(command)) return false;
  if (!node_.state().Keeps(kv::IdOf(command), kv::HasClientsId(command))) return false;
  if (budget_.spent(RequestClass::kWrite) && !HasShortOutcome(node_, command)) return true;
  const protocol::Command decoded = kv::CommandIn(command);
  const std::optional<protocol::ApplyResult> known = node_.state().Known(decoded);
  // The stored outcome may belong to another operation with the same hash. The sender would reject
  // such an outcome.
  if (!known || !CanComeOf(decoded.operation, known->outcome.result)) return false;
  Answer(requester, *known, RequestClass::kWrite);
  return true;
}

void ForwardedRequests::RefuseOrWaitForSpace(const Requester& requester, const ForwardWrite& ask) {
  if (const auto refusal_reason = log_.WhyRefused(ask.command)) {
    return Answer(requester, CannotAppend{*refusal_reason});
  }
  // Drop a command that re-adds a member whose removal is still pending. Its sender retries.
  if (log_.AwaitsRemoval(ask.command)) return;
  if (!MayWaitForSpace(ask)) return Answer(requester, CannotAppend{RefusalReason::kTail});
  waiting_for_space_.emplace_back(requester, ask);
  waiting_bytes_ += ask.command.size();
  waiting_.insert(requester);
}

// Returns whether another write may wait for log space. The limits are those for uncommitted
// entries, and are needed because a hung disk never frees space.
bool ForwardedRequests::MayWaitForSpace(const ForwardWrite& ask) const {
  const raft::Options& limits = node_.options().raft;
  return waiting_for_space_.empty() ||
         (waiting_for_space_.size() < limits.max_uncommitted_entries &&
          waiting_bytes_ + ask.command.size() <= limits.max_uncommitted_bytes);
}

std::vector<std::pair<ForwardedRequests::Requester, ForwardWrite>>
ForwardedRequests::TakeWaitingForSpace() {
  TM_ASSERT(waiting_for_space_.empty() == (waiting_bytes_ == 0));
  waiting_bytes_ = 0;
  for (const auto& [requester, ask] : waiting_for_space_) waiting_.erase(requester);
  return std::exchange(waiting_for_space_, {});
}

void ForwardedRequests::RetryAppending() {
  // The node may have been deposed in this step, before LeaderChanged is called.
  if (!node_.leads()) return;
  for (const auto& [requester, ask] : TakeWaitingForSpace()) ProposeFor(requester, ask);
}

ForwardedRequests::Writes::iterator ForwardedRequests::InFlight(const protocol::WriteId& id,
                                                                const raft::Payload& command) {
  const auto [begin, end] = proposed_.equal_range(id.name());
  for (auto it = begin; it != end; ++it) {
    if (it->second.command == command) return it;
  }
  return proposed_.end();
}

// Handles a follower's request for missing entries, and sends them at once. The reply carries the
// commit index. If `ask.need` is beyond that index, the reply waits until a quorum has confirmed
// this leader.
void ForwardedRequests::AskedToCatchUp(const Requester& requester, const CatchUpRequest& ask) {
  log_.SendCatchUp(requester.node);
  const Index committed = node_.raft().commit_index();
  if (ask.need > committed) return StartRead(requester, ask);
  Answer(requester, CatchUpReply{committed, node_.cluster(), false});
}

void ForwardedRequests::AskedToServe(const Requester& requester, const ForwardRead& ask) {
  const bool refused = VerdictOn(node_, Deciding(node_, ask.session, WatchIn(QueryIn(ask)))) !=
                       protocol::Verdict::kHolds;
  if (!refused && !IsFreshFor(ask)) return StartRead(requester, ask);
  if (refused || node_.applied() >= ask.need) return ServeOrRefuse(requester, ask);
  StartRead(requester, ask);
}

// Returns whether this leader meets the read's staleness bound. The check is needed because a
// partitioned leader may have been replaced without knowing it.
bool ForwardedRequests::IsFreshFor(const ForwardRead& ask) {
  if (!ask.max_staleness) return true;
  freshness_.Expect(*ask.max_staleness);
  return freshness_.IsFreshAsOf(freshness_.RequiredFreshness(*ask.max_staleness));
}

void ForwardedRequests::StartRead(const Requester& requester, ReadAsk ask) {
  TM_ASSERT(node_.leads());
  ForgetGivenUp();
  waiting_.insert(requester);
  const uint64_t read_id = read_index_.StartFor(requester.node, ask);
  reads_.Add(read_id, node_.NewExpiry(), Unconfirmed{{}, requester, std::move(ask)});
}

// Drops the reads whose senders have timed out. They would pile up at a leader that cannot commit
// the first entry of its term, and so answers nothing.
void ForwardedRequests::ForgetGivenUp() {
  while (Unconfirmed* const read = reads_.NextExpired(node_.now())) {
    read_index_.Abandon(read->number);
    waiting_.erase(reads_.Remove(read)->requester);
  }
}

void ForwardedRequests::ServeOrRefuse(const Requester& requester, const ForwardRead& ask) {
  const protocol::Verdict verdict =
      VerdictOn(node_, Deciding(node_, ask.session, WatchIn(QueryIn(ask))));
  if (verdict != protocol::Verdict::kHolds) {
    return Answer(requester, ReadRefused{verdict, node_.applied()});
  }
  TM_ASSERT(node_.applied() >= ask.need);
  const Query query = QueryIn(ask);
  const RequestClass kind = budget_.Effective(ClassOf(query));
  if (budget_.spent(kind)) {
    waiting_.insert(requester);
    postponed_[kind].push_back({requester, ask, node_.NewExpiry()});
    return;
  }
  // Refuse the read if this node has dropped its keys to load a snapshot (possible for a former
  // leader), or has not yet applied the feature level that the read needs. The requester will
  // retry.
  if (!node_.has_keys() || (ask.needs_level_2() && !node_.has_versions()))
    return Answer(requester, NotLeader{node_.leader()});
  size_t work = 0;
  ReadServed served = Evaluate(query, node_, ChangesFor(query, history_, ask.need), &work);
  budget_.Spend(kind, work);
  // Shorten the result to fit into one message. If even one key or one entry's changes are too
  // large, refuse the read; the requester later serves it itself.
  if (!served.value && !FitIntoMessage(&served, node_.state().limits())) {
    return Answer(requester, NotLeader{node_.leader()});
  }
  Answer(requester, std::move(served), kind);
}

void ForwardedRequests::Applied(const AppliedCommand& done) {
  if (proposed_.empty()) return;
  const auto write = InFlight(done.command.id, *done.payload);
  if (write == proposed_.end()) return;
  bool answered = false;
  for (const Requester& requester : write->second.requesters) {
    // If the requester has the entry, send only a commit notice: it learns the outcome by applying
    // the entry. This node may have been deposed in this step, so check leads().
    const bool sees = node_.leads() && log_.NotifyCommitted(requester.node, node_.applied());
    // If one write has many requesters and the reply budget is spent, answer only one. The others
    // retry.
    if (sees || (answered && budget_.spent(RequestClass::kWrite))) continue;
    Answer(requester, done.applied, RequestClass::kWrite);
    answered = true;
  }
  proposed_.erase(write);
}

bool ForwardedRequests::Confirmed(uint64_t read_id, Index committed) {
  Unconfirmed* const waiting = reads_.Find(read_id);
  if (waiting == nullptr) return false;
  const std::unique_ptr<Unconfirmed> read = reads_.Remove(waiting);
  std::visit(
      Overloaded{
          [&](const ReadIndexRequest&) {
            Answer(read->requester, ReadIndexReply{committed, node_.log().HashAt(committed)});
          },
          [&](const CatchUpRequest&) {
            Answer(read->requester, CatchUpReply{committed, node_.cluster(), true});
          },
          [&](const ForwardRead& serve) { ServeConfirmed(read->requester, serve, committed); }},
      read->ask);
  return true;
}

void ForwardedRequests::ServeConfirmed(const Requester& requester, ForwardRead serve,
                                       Index committed) {
  if (serve.need > committed) {
    const Token& token = Deciding(node_, serve.session, WatchIn(QueryIn(serve)));
    return Answer(requester,
                  ReadRefused{VerdictBeyond(committed, node_.cluster(), token), committed});
  }
  if (serve.max_staleness) serve.need = committed;
  if (node_.applied() >= serve.need) return ServeOrRefuse(requester, serve);
  by_need_.emplace(serve.need, std::pair{requester, serve});
}

bool ForwardedRequests::Lost(uint64_t read_id) {
  Unconfirmed* const read = reads_.Find(read_id);
  if (read == nullptr) return false;
  Answer(reads_.Remove(read)->requester, NotLeader{node_.leader()});
  return true;
}

void ForwardedRequests::Advanced() {
  while (!by_need_.empty() && by_need_.begin()->first <= node_.applied()) {
    const auto [requester, ask] = std::move(by_need_.begin()->second);
    by_need_.erase(by_need_.begin());
    ServeOrRefuse(requester, ask);
  }
}

void ForwardedRequests::AnswerPostponed(RequestClass kind) {
  while (HasPostponed(kind) && !budget_.spent(kind)) {
    const Postponed read = std::move(postponed_[kind].front());
    postponed_[kind].pop_front();
    waiting_.erase(read.requester);
    if (node_.now() < read.expires) ServeOrRefuse(read.requester, read.ask);
  }
}

// A former leader drops the pending writes without a reply, because another leader may still commit
// them. Their senders will see them in the log, or retry.
void ForwardedRequests::LeaderChanged() {
  if (node_.leads()) return;
  proposed_.clear();
  ForgetWaitingForSpace();
}

}  // namespace tidemark::server
