#include "node/server/session_gate.h"

#include <algorithm>
#include <optional>
#include <utility>
#include <variant>

#include "absl/container/inlined_vector.h"
#include "common/base/concat.h"
#include "node/server/reads/verdict.h"
#include "node/server/refusals.h"
#include "node/server/sizes.h"
#include "protocol/error_phrases.h"

namespace tidemark::server {

using protocol::BackupRequest;
using protocol::ChangesRequest;
using protocol::ClientRequest;
using protocol::Error;
using protocol::ErrorCode;
using protocol::IfBehind;
using protocol::Reason;
using protocol::RequestBody;
using protocol::WriteRequest;

namespace {

// Returns the request's tokens that may be rewritten if they come from a cluster that this one was
// restored from.
absl::InlinedVector<protocol::Session*, 2> RewritableTokens(ClientRequest* request) {
  absl::InlinedVector<protocol::Session*, 2> tokens;
  if (!request->accept_restored) return tokens;
  if (request->session) tokens.push_back(&*request->session);
  auto* const changes = std::get_if<ChangesRequest>(&request->body);
  if (changes != nullptr && changes->watch.since) tokens.push_back(&*changes->watch.since);
  return tokens;
}

Index LastWriteIndexIn(const RequestBody& body) {
  const auto index_of = [](const auto& read) {
    if constexpr (requires { read.last_write_index; }) return read.last_write_index;
    return Index();
  };
  return std::visit(index_of, body);
}

// Returns the index that must be applied before the request is passed to its handler. That is
// `seen_index`, or zero if the handler waits for that index anyway. For a backup, the token's index
// counts too.
Index MinIndexAtGate(const ClientRequest& request) {
  const Index token_index(request.session ? request.session->index : 0);
  const Index seen_index = request.seen_index.value_or(Index());
  if (std::holds_alternative<BackupRequest>(request.body)) return std::max(seen_index, token_index);
  return seen_index > std::max(token_index, LastWriteIndexIn(request.body)) ? seen_index : Index();
}

bool FailsIfBehind(const RequestBody& body) {
  const auto fails_if_behind = [](const auto& read) {
    if constexpr (requires { read.bounds; }) return read.bounds.if_behind == IfBehind::kFail;
    return false;
  };
  return std::visit(fails_if_behind, body);
}

bool IsPollWithoutPosition(const RequestBody& body) {
  const auto* const poll = std::get_if<ChangesRequest>(&body);
  return poll != nullptr && !poll->watch.since && !poll->watch.from_start;
}

Error SkippedIndexError(const NodeView& node, Index index) {
  return {.code = ErrorCode::kPreconditionFailed,
          .text = Concat("the request needs index ", index.value(),
                         ", which was lost when this cluster was restored or forced; begin a "
                         "new session to use the data that is here now"),
          .reason = Reason::kTokenLostHistory,
          .leader = node.leader(),
          .min_index = index};
}

Error NoDataYetError(const NodeView& node) {
  return {.code = ErrorCode::kUnavailable,
          .text = Concat(node.self(),
                         " has no data yet, and cannot judge a session token of another cluster; ",
                         protocol::phrases::kNothingDone, " try again, or ask another node"),
          .reason = Reason::kBehind,
          .leader = node.leader()};
}

}  // namespace

bool SessionGate::AdmitSlowPath(ClientRequest* request) {
  // A long poll without `since` must report every write that arrives after it. Only PendingPolls
  // tracks those writes, so the poll must not wait here for `seen_index`. Copying that index into
  // last_write_index makes the poll wait in the read path instead.
  auto* const poll = std::get_if<ChangesRequest>(&request->body);
  if (IsPollWithoutPosition(request->body) && MinIndexAtGate(*request) > node_.applied_index() &&
      !node_.state().history().WasSkipped(poll->last_write_index.value())) {
    poll->last_write_index = *request->seen_index;
  }
  const StepTime arrived_at = freshness_.RequiredFreshness(Duration());
  const Admission admission = ValidateSession(request, arrived_at);
  if (admission == Admission::kMustWait) {
    Enqueue({std::move(*request), arrived_at, node_.NewRequestDeadline()});
  }
  return admission == Admission::kAdmitted;
}

SessionGate::Admission SessionGate::ValidateSession(ClientRequest* request, StepTime arrived_at) {
  // Hold back writes while a long poll without `since` waits for this node to apply its first
  // entries. The poll will report only changes after those entries, so it would miss a write among
  // them.
  if (polls_without_position_ > 0 && !checked_applied_index_ &&
      std::holds_alternative<WriteRequest>(request->body)) {
    return Admission::kMustWait;
  }
  const auto tokens = RewritableTokens(request);
  if (!node_.applied_index()) {
    const auto is_same_cluster = [this](const protocol::Session* token) {
      return token->cluster == node_.cluster().value();
    };
    if (std::ranges::all_of(tokens, is_same_cluster) && !MinIndexAtGate(*request)) {
      return Admission::kAdmitted;
    }
    return FailsIfBehind(request->body) ? Refuse(request, NoDataYetError(node_))
                                        : Admission::kMustWait;
  }
  const kv::TermHistory& history = node_.state().history();
  for (protocol::Session* token : tokens) *token = history.TranslateParentToken(*token);
  // Refuse a request that names a log index which was lost in a restore or a force. A request
  // with another cluster's token gets a different error later.
  const bool is_other_cluster = request->session && request->session->cluster != history.cluster();
  for (const Index index :
       {LastWriteIndexIn(request->body), request->seen_index.value_or(Index())}) {
    if (!is_other_cluster && history.WasSkipped(index.value())) {
      return Refuse(request, SkippedIndexError(node_, index));
    }
  }
  const Index min_index = MinIndexAtGate(*request);
  if (min_index > node_.applied_index()) {
    return ValidateUnappliedIndex(request, min_index, arrived_at);
  }
  if (!std::holds_alternative<BackupRequest>(request->body)) return Admission::kAdmitted;
  const protocol::Verdict verdict = ValidateToken(node_, request->session);
  if (verdict == protocol::Verdict::kValid) return Admission::kAdmitted;
  return Refuse(request, RefusedReadError(verdict, request->session, min_index, node_.leader(),
                                          node_.applied_index()));
}

// Handles a request that needs an unapplied index. Waits until this node is up to date as of the
// request's arrival. If `min_index` is still not applied then, the client cannot have seen it, so
// the request is refused.
SessionGate::Admission SessionGate::ValidateUnappliedIndex(ClientRequest* request, Index min_index,
                                                           StepTime arrived_at) {
  if (!freshness_.IsFreshAsOf(arrived_at)) {
    freshness_.RequestFreshness(arrived_at);
    retry_at_ = std::min(retry_at_, node_.NextRetryTime());
    return Admission::kMustWait;
  }
  const Token& token = request->session;
  protocol::Verdict verdict = ValidateToken(node_, token);
  if (verdict == protocol::Verdict::kValid) {
    verdict = VerdictForUncommitted(node_.applied_index(), node_.cluster(), token);
  }
  return Refuse(request,
                RefusedReadError(verdict, token, min_index, node_.leader(), node_.applied_index()));
}

bool SessionGate::HasChangedSinceCheck() const {
  return node_.applied_index() != checked_applied_index_ || node_.cluster() != checked_cluster_ ||
         retry_at_ <= node_.now() ||
         (node_.applied_index() && freshness_.IsFreshAsOf(waiting_requests_.front().arrived_at));
}

void SessionGate::Enqueue(WaitingRequest&& waiting_request) {
  if (waiting_requests_.empty()) {
    checked_cluster_ = node_.cluster();
    checked_applied_index_ = node_.applied_index();
  }
  waiting_bytes_ += sizeof(WaitingRequest) + MemoryBytes(waiting_request.request);
  polls_without_position_ += IsPollWithoutPosition(waiting_request.request.body) ? 1 : 0;
  waiting_requests_.push_back(std::move(waiting_request));
}

SessionGate::WaitingRequest SessionGate::Dequeue() {
  WaitingRequest oldest = std::move(waiting_requests_.front());
  waiting_requests_.pop_front();
  waiting_bytes_ -= sizeof(WaitingRequest) + MemoryBytes(oldest.request);
  polls_without_position_ -= IsPollWithoutPosition(oldest.request.body) ? 1 : 0;
  if (waiting_requests_.empty()) retry_at_ = Time::Never();
  return oldest;
}

std::vector<ClientRequest> SessionGate::TakeAdmitted() {
  std::vector<WaitingRequest> requests;
  while (!waiting_requests_.empty()) requests.push_back(Dequeue());
  std::vector<ClientRequest> admitted;
  for (WaitingRequest& waiting_request : requests) {
    const Admission admission =
        ValidateSession(&waiting_request.request, waiting_request.arrived_at);
    if (admission == Admission::kAdmitted) {
      admitted.push_back(std::move(waiting_request.request));
    } else if (admission == Admission::kMustWait) {
      Enqueue(std::move(waiting_request));
    }
  }
  return admitted;
}

SessionGate::Admission SessionGate::Refuse(ClientRequest* request, Error error) {
  const auto* const write = std::get_if<WriteRequest>(&request->body);
  reply_port_.Reply(
      std::move(request->from),
      WithRetryCaveat(std::move(error), write != nullptr && write->client_write_id.has_value()));
  return Admission::kRefused;
}

void SessionGate::FailExpired(Time until) {
  while (!waiting_requests_.empty() && waiting_requests_.front().expires_at <= until) {
    const bool awaits_leader = freshness_.AwaitsLeaderFor(waiting_requests_.front().arrived_at);
    const WaitReason wait_reason =
        awaits_leader ? WaitReason::kLeaderReply : WaitReason::kMissingEntries;
    ClientRequest request = Dequeue().request;
    const bool lacks_data = !node_.leader().empty() && !node_.applied_index();
    Refuse(&request, lacks_data ? NoDataYetError(node_) : TimeoutError(node_, wait_reason));
  }
}

void SessionGate::FailAll() {
  while (!waiting_requests_.empty()) {
    ClientRequest request = Dequeue().request;
    Refuse(&request, NotServingError(node_));
  }
}

Time SessionGate::deadline() const {
  return waiting_requests_.empty() ? Time::Never()
                                   : std::min(waiting_requests_.front().expires_at, retry_at_);
}

}  // namespace tidemark::server
