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

bool IsRegistrationApplied(const NodeView& node, const protocol::RegisterWriter& registration) {
  bool is_applied = false;
  node.state().writers().nodes().ForEach([&](protocol::LogIndex, const kv::Writer& writer) {
    const protocol::RegisterWriter& stored = writer.registration;
    is_applied = is_applied || (stored.node == registration.node &&
                                stored.incarnation == registration.incarnation &&
                                stored.number >= registration.number);
  });
  return is_applied;
}

bool IsInUnappliedLog(const NodeView& node, const raft::Payload& command) {
  const raft::Log& log = node.log();
  for (Index index = node.applied_index().Next(); index <= log.last_index(); index = index.Next()) {
    const auto* logged_command = std::get_if<raft::Payload>(&log.At(index)->body);
    if (logged_command != nullptr && *logged_command == command) return true;
  }
  return false;
}

// Returns whether `command` is a redundant registration of a node as a writer. It is redundant if
// it is already in the log, or if it or a later one was applied. O(number of unapplied entries).
bool IsDuplicateRegistration(const NodeView& node, const raft::Payload& command) {
  if (!kv::IsWriterRegistration(command)) return false;
  const protocol::Command decoded = kv::DecodeTrusted(command);
  return IsRegistrationApplied(node, std::get<protocol::RegisterWriter>(decoded.operation)) ||
         IsInUnappliedLog(node, command);
}

// Returns whether the stored outcome of `command` is short enough to send even if this step's reply
// budget is used up. Otherwise short outcomes could wait indefinitely behind long ones.
bool HasShortOutcome(const NodeView& node, const raft::Payload& command) {
  constexpr size_t kMaxShortOutcomeBytes = 1'000;
  const protocol::WriteId id = kv::WriteIdOf(command);
  const kv::WriterSet& writers = node.state().writers().WriterSetFor(kv::HasClientWriteId(command));
  const kv::Writer* const writer = writers.Find(id.writer);
  return writers.EstimateResultBytes(*writer->outcomes.Find(id.seq), command.size()) <=
         kMaxShortOutcomeBytes;
}

}  // namespace

ForwardedRequests::ForwardedRequests(const NodeView* node, PeerPort* peer_port, LogPort* log_port,
                                     ReadIndexPort* read_index_port, Freshness* freshness,
                                     const ChangeHistory* change_history, ReplyBudget* reply_budget)
    : node_(*node),
      peer_port_(*peer_port),
      log_port_(*log_port),
      read_index_port_(*read_index_port),
      freshness_(*freshness),
      change_history_(*change_history),
      reply_budget_(*reply_budget) {}

void ForwardedRequests::HandleRequest(const NodeId& from, const PeerRequest& peer_request) {
  const Requester requester{from, peer_request.boot_id, peer_request.number};
  if (!node_.is_leader()) return SendReply(requester, NotLeader{node_.leader()});
  if (waiting_requesters_.contains(requester)) return;
  std::visit(
      Overloaded{[&](const ForwardWrite& request) { HandleForwardWrite(requester, request); },
                 [&](const CatchUpRequest& request) { HandleCatchUpRequest(requester, request); },
                 [&](const ForwardRead& request) { HandleForwardRead(requester, request); },
                 [&](const ReadIndexRequest& request) { StartReadIndex(requester, request); },
                 [&](const ForwardTransfer& request) {
                   if (!log_port_.StartLeadershipTransfer(request.to)) {
                     SendReply(requester, TransferRefused{});
                   }
                 }},
      peer_request.body);
}

void ForwardedRequests::RefuseRequest(const NodeId& from, const PeerRequest& peer_request) {
  SendReply({from, peer_request.boot_id, peer_request.number}, NotLeader{});
}

void ForwardedRequests::FailAll() {
  unconfirmed_reads_.ForEach([this](UnconfirmedRead* read) {
    SendReply(unconfirmed_reads_.Remove(read)->requester, NotLeader{});
  });
  for (const auto& [min_index, read] : reads_by_min_index_) SendReply(read.first, NotLeader{});
  reads_by_min_index_.clear();
  for (const RequestClass request_class : kRequestClasses) {
    for (const PostponedRead& read : std::exchange(postponed_reads_[request_class], {})) {
      SendReply(read.requester, NotLeader{});
    }
  }
  // Keep the proposed writes and drop only their requesters. Otherwise each write would be appended
  // again when its sender retries.
  for (auto& [name, write] : proposed_writes_) write.requesters.clear();
  DropWaitingForSpace();
  waiting_requesters_.clear();
}

// Proposes a forwarded write, unless it was already proposed in this term or its outcome is stored.
// A duplicate would only return the first outcome. But with slow followers all nodes retry, and
// duplicates would be appended faster than they are committed.
void ForwardedRequests::HandleForwardWrite(const Requester& requester,
                                           const ForwardWrite& request) {
  TM_ASSERT(node_.is_leader());
  // Ignore a forwarded Tick, a command that advances the replicated clock. No correct node forwards
  // one, and it could count time that this leader's own ticks also count.
  if (kv::IsTick(request.command)) return;
  // Ignore a repeated request to register a node as a writer. It needs no reply: the sender retries
  // until it has applied the entry.
  if (IsDuplicateRegistration(node_, request.command)) return;
  if (TryReplyFromStoredOutcome(requester, request.command)) return;
  const protocol::WriteId id = kv::WriteIdOf(request.command);
  auto write = FindProposedWrite(id, request.command);
  const bool needs_append =
      write == proposed_writes_.end() || write->second.term != node_.raft().term();
  if (needs_append && !log_port_.CanAppend(request.command)) {
    return RefuseOrWaitForSpace(requester, request);
  }
  if (write == proposed_writes_.end()) {
    write = proposed_writes_.emplace(id.name(), ProposedWrite{request.command});
  }
  if (needs_append) log_port_.Propose(request.command);
  write->second.term = node_.raft().term();
  // A request to register a node as a writer gets no reply, because that node must apply the entry
  // itself before it can write.
  if (id.writer == 0) return;
  auto& requesters = write->second.requesters;
  if (std::ranges::count(requesters, requester) == 0) requesters.push_back(requester);
}

// Answers a retried write from its stored outcome; returns false if there is none. A long reply is
// dropped if this step's budget is spent. The sender then retries, or applies the entry itself.
bool ForwardedRequests::TryReplyFromStoredOutcome(const Requester& requester,
                                                  const raft::Payload& command) {
  if (kv::IsWriterRegistration(command)) return false;
  if (!node_.state().HasStoredOutcome(kv::WriteIdOf(command), kv::HasClientWriteId(command))) {
    return false;
  }
  if (reply_budget_.IsExhausted(RequestClass::kWrite) && !HasShortOutcome(node_, command)) {
    return true;
  }
  const protocol::Command decoded = kv::DecodeTrusted(command);
  const std::optional<protocol::ApplyResult> stored_result =
      node_.state().FindStoredResult(decoded);
  // The stored outcome may belong to another operation with the same hash. The sender would reject
  // such an outcome.
  if (!stored_result || !IsPossibleResult(decoded.operation, stored_result->outcome.result)) {
    return false;
  }
  SendReply(requester, *stored_result, RequestClass::kWrite);
  return true;
}

void ForwardedRequests::RefuseOrWaitForSpace(const Requester& requester,
                                             const ForwardWrite& request) {
  if (const auto refusal_reason = log_port_.RefusalReasonFor(request.command)) {
    return SendReply(requester, CannotAppend{*refusal_reason});
  }
  // Drop a command that re-adds a member whose removal is still pending. Its sender retries.
  if (log_port_.MustWaitForRemoval(request.command)) return;
  if (!MayWaitForSpace(request)) {
    return SendReply(requester, CannotAppend{RefusalReason::kTooManyUncommitted});
  }
  waiting_for_space_.emplace_back(requester, request);
  waiting_write_bytes_ += request.command.size();
  waiting_requesters_.insert(requester);
}

// Returns whether another write may wait for log space. The limits are those for uncommitted
// entries, and are needed because a hung disk never frees space.
bool ForwardedRequests::MayWaitForSpace(const ForwardWrite& request) const {
  const raft::Options& limits = node_.options().raft;
  return waiting_for_space_.empty() ||
         (waiting_for_space_.size() < limits.max_uncommitted_entries &&
          waiting_write_bytes_ + request.command.size() <= limits.max_uncommitted_bytes);
}

std::vector<std::pair<ForwardedRequests::Requester, ForwardWrite>>
ForwardedRequests::TakeWaitingForSpace() {
  TM_ASSERT(waiting_for_space_.empty() == (waiting_write_bytes_ == 0));
  waiting_write_bytes_ = 0;
  for (const auto& [requester, request] : waiting_for_space_) waiting_requesters_.erase(requester);
  return std::exchange(waiting_for_space_, {});
}

void ForwardedRequests::RetryAppending() {
  // The node may have been deposed in this step, before OnLeaderChanged is called.
  if (!node_.is_leader()) return;
  for (const auto& [requester, request] : TakeWaitingForSpace()) {
    HandleForwardWrite(requester, request);
  }
}

ForwardedRequests::ProposedWrites::iterator ForwardedRequests::FindProposedWrite(
    const protocol::WriteId& id, const raft::Payload& command) {
  const auto [begin, end] = proposed_writes_.equal_range(id.name());
  for (auto it = begin; it != end; ++it) {
    if (it->second.command == command) return it;
  }
  return proposed_writes_.end();
}

// Handles a follower's request for missing entries, and sends them at once. The reply carries the
// commit index. If `request.min_index` is beyond that index, the reply waits until a quorum has
// confirmed this leader.
void ForwardedRequests::HandleCatchUpRequest(const Requester& requester,
                                             const CatchUpRequest& request) {
  log_port_.SendCatchUp(requester.node);
  const Index commit_index = node_.raft().commit_index();
  if (request.min_index > commit_index) return StartReadIndex(requester, request);
  SendReply(requester, CatchUpReply{commit_index, node_.cluster(), false});
}

void ForwardedRequests::HandleForwardRead(const Requester& requester, const ForwardRead& request) {
  const bool is_refused =
      ValidateToken(node_, TokenToValidate(node_, request.session, WatchIn(QueryIn(request)))) !=
      protocol::Verdict::kValid;
  if (!is_refused && !CheckStalenessBound(request)) return StartReadIndex(requester, request);
  if (is_refused || node_.applied_index() >= request.min_index) {
    return ServeOrRefuse(requester, request);
  }
  StartReadIndex(requester, request);
}

// Returns whether this leader meets the read's staleness bound. The check is needed because a
// partitioned leader may have been replaced without knowing it.
bool ForwardedRequests::CheckStalenessBound(const ForwardRead& request) {
  if (!request.max_staleness) return true;
  freshness_.KeepFreshFor(*request.max_staleness);
  return freshness_.IsFreshAsOf(freshness_.RequiredFreshness(*request.max_staleness));
}

void ForwardedRequests::StartReadIndex(const Requester& requester, ReadRequestBody request) {
  TM_ASSERT(node_.is_leader());
  DropExpiredReads();
  waiting_requesters_.insert(requester);
  const uint64_t read_id = read_index_port_.StartReadForPeer(requester.node, request);
  unconfirmed_reads_.Add(read_id, node_.NewRequestDeadline(),
                         UnconfirmedRead{{}, requester, std::move(request)});
}

// Drops the reads whose senders have timed out. They would pile up at a leader that cannot commit
// the first entry of its term, and so answers nothing.
void ForwardedRequests::DropExpiredReads() {
  while (UnconfirmedRead* const read = unconfirmed_reads_.NextExpired(node_.now())) {
    read_index_port_.AbandonRead(read->number);
    waiting_requesters_.erase(unconfirmed_reads_.Remove(read)->requester);
  }
}

void ForwardedRequests::ServeOrRefuse(const Requester& requester, const ForwardRead& request) {
  const protocol::Verdict verdict =
      ValidateToken(node_, TokenToValidate(node_, request.session, WatchIn(QueryIn(request))));
  if (verdict != protocol::Verdict::kValid) {
    return SendReply(requester, ReadRefusal{verdict, node_.applied_index()});
  }
  TM_ASSERT(node_.applied_index() >= request.min_index);
  const Query query = QueryIn(request);
  const RequestClass request_class = reply_budget_.EffectiveClass(RequestClassOf(query));
  if (reply_budget_.IsExhausted(request_class)) {
    waiting_requesters_.insert(requester);
    postponed_reads_[request_class].push_back({requester, request, node_.NewRequestDeadline()});
    return;
  }
  // Refuse the read if this node has dropped its keys to load a snapshot (possible for a former
  // leader), or has not yet applied the feature level that the read needs. The requester will
  // retry.
  if (!node_.has_keys() || (request.needs_query_level() && !node_.has_versions())) {
    return SendReply(requester, NotLeader{node_.leader()});
  }
  size_t work_bytes = 0;
  ReadAnswer answer = EvaluateQuery(
      query, node_, ChangeCursorFor(query, change_history_, request.min_index), &work_bytes);
  reply_budget_.Spend(request_class, work_bytes);
  // Shorten the result to fit into one message. If even one key or one entry's changes are too
  // large, refuse the read; the requester later serves it itself.
  if (!answer.value && !FitIntoMessage(&answer, node_.state().limits())) {
    return SendReply(requester, NotLeader{node_.leader()});
  }
  SendReply(requester, std::move(answer), request_class);
}

void ForwardedRequests::OnCommandApplied(const AppliedCommand& applied) {
  if (proposed_writes_.empty()) return;
  const auto write = FindProposedWrite(applied.command.id, *applied.payload);
  if (write == proposed_writes_.end()) return;
  bool has_replied = false;
  for (const Requester& requester : write->second.requesters) {
    // If the requester has the entry, send only a commit notice: it learns the outcome by applying
    // the entry. This node may have been deposed in this step, so check is_leader().
    const bool was_notified =
        node_.is_leader() && log_port_.TryNotifyCommitted(requester.node, node_.applied_index());
    // If one write has many requesters and the reply budget is spent, answer only one. The others
    // retry.
    if (was_notified || (has_replied && reply_budget_.IsExhausted(RequestClass::kWrite))) continue;
    SendReply(requester, applied.apply_result, RequestClass::kWrite);
    has_replied = true;
  }
  proposed_writes_.erase(write);
}

bool ForwardedRequests::OnReadConfirmed(uint64_t read_id, Index commit_index) {
  UnconfirmedRead* const unconfirmed_read = unconfirmed_reads_.Find(read_id);
  if (unconfirmed_read == nullptr) return false;
  const std::unique_ptr<UnconfirmedRead> read = unconfirmed_reads_.Remove(unconfirmed_read);
  std::visit(Overloaded{[&](const ReadIndexRequest&) {
                          SendReply(read->requester,
                                    ReadIndexReply{commit_index, node_.log().HashAt(commit_index)});
                        },
                        [&](const CatchUpRequest&) {
                          SendReply(read->requester,
                                    CatchUpReply{commit_index, node_.cluster(), true});
                        },
                        [&](const ForwardRead& forwarded_read) {
                          ServeConfirmedRead(read->requester, forwarded_read, commit_index);
                        }},
             read->request);
  return true;
}

void ForwardedRequests::ServeConfirmedRead(const Requester& requester, ForwardRead request,
                                           Index commit_index) {
  if (request.min_index > commit_index) {
    const Token& token = TokenToValidate(node_, request.session, WatchIn(QueryIn(request)));
    return SendReply(
        requester,
        ReadRefusal{VerdictForUncommitted(commit_index, node_.cluster(), token), commit_index});
  }
  if (request.max_staleness) request.min_index = commit_index;
  if (node_.applied_index() >= request.min_index) return ServeOrRefuse(requester, request);
  reads_by_min_index_.emplace(request.min_index, std::pair{requester, request});
}

bool ForwardedRequests::OnReadFailed(uint64_t read_id) {
  UnconfirmedRead* const read = unconfirmed_reads_.Find(read_id);
  if (read == nullptr) return false;
  SendReply(unconfirmed_reads_.Remove(read)->requester, NotLeader{node_.leader()});
  return true;
}

void ForwardedRequests::OnAppliedIndexAdvanced() {
  while (!reads_by_min_index_.empty() &&
         reads_by_min_index_.begin()->first <= node_.applied_index()) {
    const auto [requester, request] = std::move(reads_by_min_index_.begin()->second);
    reads_by_min_index_.erase(reads_by_min_index_.begin());
    ServeOrRefuse(requester, request);
  }
}

void ForwardedRequests::ServePostponed(RequestClass request_class) {
  while (HasPostponed(request_class) && !reply_budget_.IsExhausted(request_class)) {
    const PostponedRead read = std::move(postponed_reads_[request_class].front());
    postponed_reads_[request_class].pop_front();
    waiting_requesters_.erase(read.requester);
    if (node_.now() < read.expires_at) ServeOrRefuse(read.requester, read.request);
  }
}

// A former leader drops the pending writes without a reply, because another leader may still commit
// them. Their senders will see them in the log, or retry.
void ForwardedRequests::OnLeaderChanged() {
  if (node_.is_leader()) return;
  proposed_writes_.clear();
  DropWaitingForSpace();
}

}  // namespace tidemark::server
