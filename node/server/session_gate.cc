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
absl::InlinedVector<protocol::Session*, 2> TokensToInherit(ClientRequest* request) {
  absl::InlinedVector<protocol::Session*, 2> tokens;
  if (!request->accept_restored) return tokens;
  if (request->session) tokens.push_back(&*request->session);
  auto* const changes = std::get_if<ChangesRequest>(&request->body);
  if (changes != nullptr && changes->watch.since) tokens.push_back(&*changes->watch.since);
  return tokens;
}

Index LastWriteIndexIn(const RequestBody& body) {
  const auto of = [](const auto& read) {
    if constexpr (requires { read.last_write_index; }) return read.last_write_index;
    return Index();
  };
  return std::visit(of, body);
}

// Returns the index that must be applied before the request is passed to its handler. That is
// `seen_index`, or zero if the handler waits for that index anyway. For a backup, the token's index
// counts too.
Index NeedAtGate(const ClientRequest& request) {
  const Index of_token(request.session ? request.session->index : 0);
  const Index seen = request.seen_index.value_or(Index());
  if (std::holds_alternative<BackupRequest>(request.body)) return std::max(seen, of_token);
  return seen > std::max(of_token, LastWriteIndexIn(request.body)) ? seen : Index();
}

bool FailsIfBehind(const RequestBody& body) {
  const auto of = [](const auto& read) {
    if constexpr (requires { read.bounds; }) return read.bounds.if_behind == IfBehind::kFail;
    return false;
  };
  return std::visit(of, body);
}

bool IsPollWithoutPosition(const RequestBody& body) {
  const auto* const poll = std::get_if<ChangesRequest>(&body);
  return poll != nullptr && !poll->watch.since && !poll->watch.from_start;
}

Error IndexWasSkipped(const NodeView& node, Index index) {
  return {.code = ErrorCode::kPreconditionFailed,
          .text = Concat("the request needs index ", index.value(),
                         ", which was lost when this cluster was restored from a backup; begin a "
                         "new session to use the data that is here now"),
          .reason = Reason::kTokenLostHistory,
          .leader = node.leader(),
          .need = index};
}

Error ParentsUnknown(const NodeView& node) {
  return {.code = ErrorCode::kUnavailable,
          .text = Concat(node.self(),
                         " has no data yet, and cannot judge a session token of another cluster; ",
                         protocol::phrases::kNothingDone, " try again, or ask another node"),
          .reason = Reason::kBehind,
          .leader = node.leader()};
}

}  // namespace

bool SessionGate::AdmitSlowly(ClientRequest* request) {
  // A long poll without `since` must report every write that arrives after it. Only PendingPolls
  // tracks those writes, so the poll must not wait here for `seen_index`. Copying that index into
  // last_write_index makes the poll wait in the read path instead.
  auto* const poll = std::get_if<ChangesRequest>(&request->body);
  if (IsPollWithoutPosition(request->body) && NeedAtGate(*request) > node_.applied() &&
      !node_.state().history().Skipped(poll->last_write_index.value())) {
    poll->last_write_index = *request->seen_index;
  }
  const StepTime now = freshness_.RequiredFreshness(Duration());
  const Decision decision = Judge(request, now);
  if (decision == Decision::kWaits) Wait({std::move(*request), now, node_.NewExpiry()});
  return decision == Decision::kAdmitted;
}

SessionGate::Decision SessionGate::Judge(ClientRequest* request, StepTime arrived) {
  // Hold back writes while a long poll without `since` waits for this node to apply its first
  // entries. The poll will report only changes after those entries, so it would miss a write among
  // them.
  if (polls_ > 0 && !applied_ && std::holds_alternative<WriteRequest>(request->body)) {
    return Decision::kWaits;
  }
  const auto tokens = TokensToInherit(request);
  if (!node_.applied()) {
    const auto is_own = [this](const protocol::Session* token) {
      return token->cluster == node_.cluster().value();
    };
    if (std::ranges::all_of(tokens, is_own) && !NeedAtGate(*request)) return Decision::kAdmitted;
    return FailsIfBehind(request->body) ? Refuse(request, ParentsUnknown(node_)) : Decision::kWaits;
  }
  const kv::History& history = node_.state().history();
  for (protocol::Session* token : tokens) *token = history.Inherit(*token);
  // Refuse a request that names a log index which was lost in a restore from a backup. A request
  // with another cluster's token gets a different error later.
  const bool is_foreign = request->session && request->session->cluster != history.cluster();
  for (const Index index :
       {LastWriteIndexIn(request->body), request->seen_index.value_or(Index())}) {
    if (!is_foreign && history.Skipped(index.value())) {
      return Refuse(request, IndexWasSkipped(node_, index));
    }
  }
  const Index need = NeedAtGate(*request);
  if (need > node_.applied()) return JudgeAhead(request, need, arrived);
  if (!std::holds_alternative<BackupRequest>(request->body)) return Decision::kAdmitted;
  const protocol::Verdict verdict = VerdictOn(node_, request->session);
  if (verdict == protocol::Verdict::kHolds) return Decision::kAdmitted;
  return Refuse(request,
                RefusedRead(verdict, request->session, need, node_.leader(), node_.applied()));
}

// Handles a request that needs an unapplied index. Waits until this node is up to date as of the
// request's arrival. If `need` is still not applied then, the client cannot have seen it, so the
// request is refused.
SessionGate::Decision SessionGate::JudgeAhead(ClientRequest* request, Index need,
                                              StepTime arrived) {
  if (!freshness_.IsFreshAsOf(arrived)) {
    freshness_.Want(arrived);
    retry_at_ = std::min(retry_at_, node_.NextRetry());
    return Decision::kWaits;
  }
  const Token& token = request->session;
  protocol::Verdict verdict = VerdictOn(node_, token);
  if (verdict == protocol::Verdict::kHolds) {
    verdict = VerdictBeyond(node_.applied(), node_.cluster(), token);
  }
  return Refuse(request, RefusedRead(verdict, token, need, node_.leader(), node_.applied()));
}

bool SessionGate::HasChanged() const {
  return node_.applied() != applied_ || node_.cluster() != cluster_ || retry_at_ <= node_.now() ||
         (node_.applied() && freshness_.IsFreshAsOf(waiting_.front().arrived));
}

void SessionGate::Wait(Waiting&& waiting) {
  if (waiting_.empty()) {
    cluster_ = node_.cluster();
    applied_ = node_.applied();
  }
  bytes_ += sizeof(Waiting) + HeldBytes(waiting.request);
  polls_ += IsPollWithoutPosition(waiting.request.body) ? 1 : 0;
  waiting_.push_back(std::move(waiting));
}

SessionGate::Waiting SessionGate::TakeFirst() {
  Waiting first = std::move(waiting_.front());
  waiting_.pop_front();
  bytes_ -= sizeof(Waiting) + HeldBytes(first.request);
  polls_ -= IsPollWithoutPosition(first.request.body) ? 1 : 0;
  if (waiting_.empty()) retry_at_ = Time::Never();
  return first;
}

std::vector<ClientRequest> SessionGate::TakeAdmitted() {
  std::vector<Waiting> all;
  while (!waiting_.empty()) all.push_back(TakeFirst());
  std::vector<ClientRequest> admitted;
  for (Waiting& one : all) {
    const Decision decision = Judge(&one.request, one.arrived);
    if (decision == Decision::kAdmitted) {
      admitted.push_back(std::move(one.request));
    } else if (decision == Decision::kWaits) {
      Wait(std::move(one));
    }
  }
  return admitted;
}

SessionGate::Decision SessionGate::Refuse(ClientRequest* request, Error error) {
  const auto* const write = std::get_if<WriteRequest>(&request->body);
  clients_.Reply(std::move(request->from),
                 OfThisTry(std::move(error), write != nullptr && write->once.has_value()));
  return Decision::kRefused;
}

void SessionGate::Expire(Time until) {
  while (!waiting_.empty() && waiting_.front().expires <= until) {
    const bool has_asked = freshness_.AwaitsLeaderFor(waiting_.front().arrived);
    const Awaited awaited = has_asked ? Awaited::kLeader : Awaited::kEntries;
    ClientRequest request = TakeFirst().request;
    const bool lacks_data = !node_.leader().empty() && !node_.applied();
    Refuse(&request, lacks_data ? ParentsUnknown(node_) : Expired(node_, awaited));
  }
}

void SessionGate::Suspend() {
  while (!waiting_.empty()) {
    ClientRequest request = TakeFirst().request;
    Refuse(&request, Untrusted(node_));
  }
}

Time SessionGate::deadline() const {
  return waiting_.empty() ? Time::Never() : std::min(waiting_.front().expires, retry_at_);
}

}  // namespace tidemark::server
