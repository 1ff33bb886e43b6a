#include "client_cli/calls/write_delivery.h"

#include <algorithm>
#include <utility>

#include "client/reply.h"
#include "client/request_text.h"
#include "client_cli/output/advice.h"
#include "common/base/concat.h"
#include "common/base/overloaded.h"
#include "protocol/error_phrases.h"

namespace tidemark::cli {
namespace {

// Rotates `endpoints` to start after the one tried last, which may be the faulty one.
void RotatePastLastTried(const client::AttemptsResult& attempts, std::vector<size_t>* endpoints) {
  const size_t last_tried =
      attempts.problems.empty() ? attempts.reply->endpoint : attempts.problems.back().endpoint;
  const auto found = std::ranges::find(*endpoints, last_tried);
  if (found != endpoints->end()) std::ranges::rotate(*endpoints, found + 1);
}

bool IsTxnWithReads(const client::WriteRequest& write) {
  const auto* txn = std::get_if<client::Txn>(&write);
  return txn != nullptr &&
         std::ranges::any_of(txn->operations, [](const client::Operation& operation) {
           return operation.f == "r" || operation.f == "add" || operation.f == "delete";
         });
}

// Whether any Maelstrom node understands the write. Such a node would ignore a condition or a TTL.
bool IsMaelstromWrite(const client::WriteRequest& request) {
  const auto is_maelstrom_op = [](const client::Operation& operation) {
    return operation.f == "r" || operation.f == "w" || operation.f == "append";
  };
  return std::visit(
      Overloaded{[](const client::Write& write) { return !write.if_index && !write.ttl; },
                 [](const client::Cas&) { return true; },
                 [](const client::Delete& deletion) { return !deletion.if_index; },
                 [&](const client::Txn& txn) {
                   return std::ranges::all_of(txn.operations, is_maelstrom_op);
                 },
                 [](const client::ChangeMember&) { return false; }},
      request);
}

bool IsRegistrationUnsupported(const client::CallResult& result) {
  if (result.write_id || result.failed_token_validation || !result.attempts.reply) return false;
  const protocol::Error* const error = client::FindError(result.attempts.reply->decoded);
  return error != nullptr && error->code == protocol::ErrorCode::kNotSupported;
}

std::string FateCommandOf(const client::WriteId& write_id) {
  return FormatFateCommand(write_id.writer, write_id.seq, write_id.tag);
}

protocol::WriteFate::Kind FateKindOf(const protocol::Reply& reply) {
  const auto* ok = std::get_if<protocol::FateOk>(&reply.body);
  return ok == nullptr ? protocol::WriteFate::Kind::kUnknown : ok->fate.kind;
}

}  // namespace

bool SaysKeyWasMissing(const protocol::Reply& reply) {
  if (const auto* const ok = std::get_if<protocol::FateOk>(&reply.body)) {
    return ok->fate.refusal == protocol::WriteFate::Refusal::kKeyMissing;
  }
  const protocol::Error* const error = client::FindError(reply);
  return error != nullptr && error->code == protocol::ErrorCode::kKeyMissing;
}

std::string_view NoReplyReason(const client::AttemptsResult& attempts) {
  using Kind = client::EndpointProblem::Kind;
  if (attempts.was_cancelled) return "interrupted";
  const auto has_problem = [&attempts](Kind kind) {
    return std::ranges::contains(attempts.problems, kind, &client::EndpointProblem::kind);
  };
  if (has_problem(Kind::kSilent)) return "no_answer";
  if (has_problem(Kind::kDenied)) return "denied";
  return has_problem(Kind::kDisconnected) ? "disconnected" : "unreachable";
}

WriteDelivery::WriteDelivery(Caller* caller, client::SessionState* session,
                             OutcomeReporter* reporter, const client::EndpointNames* endpoint_names,
                             Duration timeout, NodeImplementation* node_implementation,
                             UnsettledWrites* unsettled_writes)
    : caller_(caller),
      session_(session),
      reporter_(reporter),
      endpoint_names_(*endpoint_names),
      timeout_(timeout),
      node_implementation_(node_implementation),
      unsettled_writes_(unsettled_writes),
      started_at_(caller->Now()) {}

ExitStatus WriteDelivery::Deliver(const std::string& command_line,
                                  const client::WriteRequest& write, std::vector<size_t> endpoints,
                                  bool is_routed, std::optional<size_t> registration_endpoint,
                                  const CallRunner& run_call) {
  started_at_ = caller_->Now();
  txn_has_reads_ = IsTxnWithReads(write);
  if (node_implementation_->is_third_party()) return DeliverWithoutId(write, endpoints);
  client::Call call = client::MakeCall(write, session_);
  call.plan = caller_->MakePlan(endpoints, timeout_);
  call.plan.then_try_all_endpoints = true;
  call.plan.is_routed = is_routed;
  call.registration_endpoint = registration_endpoint;
  const client::CallResult result =
      run_call ? run_call(std::move(call)) : caller_->Run(std::move(call));
  if (node_implementation_->may_be_third_party() && IsRegistrationUnsupported(result)) {
    node_implementation_->ConfirmThirdParty();
    return DeliverWithoutId(write, endpoints);
  }
  write_id_json_ = result.write_id_json;
  return ReportOutcome(command_line, result, std::move(endpoints));
}

// Without an id, a write is retried at the next node only if it certainly had no effect.
ExitStatus WriteDelivery::DeliverWithoutId(const client::WriteRequest& write,
                                           const std::vector<size_t>& endpoints) {
  client::Call call = client::MakeCall(write, session_);
  call.is_write = false;
  if (!IsMaelstromWrite(write)) {
    reporter_->ReportFailure("not_possible",
                             "this command needs Tidemark's own nodes; nothing was written",
                             std::nullopt);
    return kFailed;
  }
  client::AttemptsResult attempts;
  for (size_t try_count = 0;; ++try_count) {
    // After trying every node, pause before the next round, since they may be electing a leader.
    if (try_count > 0 && try_count % endpoints.size() == 0) {
      const Time retry_at = caller_->Now() + Duration::Millis(50);
      if (!attempts.reply || retry_at >= started_at_ + timeout_ || !caller_->PauseUntil(retry_at)) {
        break;
      }
    }
    call.plan = caller_->MakePlan({endpoints[try_count % endpoints.size()]}, timeout_);
    const client::CallResult result = caller_->Run(call);
    if (!result.request_error.empty()) return ReportNotSent(result);
    // Keep an earlier node's error reply, which is more informative than a failure to connect.
    if (result.attempts.sent_count > 0 || !attempts.reply) attempts = result.attempts;
    if (attempts.has_final_reply || attempts.is_outcome_uncertain ||
        result.attempts.was_cancelled) {
      break;
    }
  }
  if (!attempts.reply && !attempts.is_outcome_uncertain) {
    return ReportNotSent({.attempts = attempts});
  }
  if (attempts.reply) ReportReply(attempts);
  if (!attempts.is_outcome_uncertain) {
    return client::IsError(attempts.reply->decoded) ? kFailed : kOk;
  }
  reporter_->ReportFailure(
      attempts.reply ? "outcome_not_known" : NoReplyReason(attempts),
      Concat(attempts.reply ? "" : client::DescribeProblems(attempts, endpoint_names_) + "; ",
             "the write may or may not have happened. It is not repeated, because these nodes "
             "could apply it twice"),
      std::nullopt);
  return kOutcomeUnknown;
}

client::Call WriteDelivery::MakeCompletionWaitCall(const client::ChangeMember& change) const {
  client::Call call = client::MakeCall(change, session_, /*wait=*/true);
  call.is_write = false;  // do not assign a new write id; the original one is inserted below
  call.body.insert(1, Concat(R"("once": )", write_id_json_, ", "));
  return call;
}

ExitStatus WriteDelivery::ReportOutcome(const std::string& command_line,
                                        const client::CallResult& result,
                                        std::vector<size_t> endpoints) {
  const client::AttemptsResult& attempts = result.attempts;
  if (!result.write_id || (!attempts.reply && !attempts.is_outcome_uncertain)) {
    return ReportNotSent(result);
  }
  if (attempts.has_final_reply || !attempts.is_outcome_uncertain) {
    const protocol::Reply& reply = attempts.reply->decoded;
    ReportReply(attempts);
    if (client::IsOutcomeForgotten(reply)) return kOutcomeUnknown;
    return client::IsError(reply) ? kFailed : kOk;
  }
  unsettled_writes_->Add(result.call_id, command_line);
  ReportUnsettled(*result.write_id, attempts);
  if (attempts.was_cancelled) return kOutcomeUnknown;
  RotatePastLastTried(attempts, &endpoints);
  return QueryFate(*result.write_id, std::move(endpoints));
}

ExitStatus WriteDelivery::ReportNotSent(const client::CallResult& result) {
  const client::AttemptsResult& attempts = result.attempts;
  if (!result.request_error.empty()) {
    reporter_->ReportFailure("syntax", result.request_error, std::nullopt);
    return kFailed;
  }
  if (attempts.reply) {
    ReportReply(attempts,
                result.failed_token_validation ? RequestKind::kWrite : RequestKind::kRegistration);
    return kFailed;
  }
  const std::string problems = client::DescribeProblems(attempts, endpoint_names_);
  reporter_->ReportFailure(NoReplyReason(attempts), Concat(problems, "; nothing was written"),
                           std::nullopt);
  return NoReplyReason(attempts) == "unreachable" ? kUnreachable : kFailed;
}

void WriteDelivery::ReportUnsettled(const client::WriteId& write_id,
                                    const client::AttemptsResult& attempts) {
  if (attempts.reply && !attempts.was_cancelled) return ReportReply(attempts);
  const std::string next_step =
      attempts.was_cancelled
          ? Concat("; it may or may not have happened: ", FateCommandOf(write_id), " shows which")
          : "; asking for its outcome";
  reporter_->ReportFailure(NoReplyReason(attempts),
                           client::DescribeProblems(attempts, endpoint_names_) + next_step,
                           write_id);
}

ExitStatus WriteDelivery::QueryFate(const client::WriteId& write_id,
                                    std::vector<size_t> endpoints) {
  client::Call call = client::MakeCall(client::Fate{write_id}, session_);
  call.plan = caller_->MakePlan(endpoints, timeout_);
  call.plan.then_try_all_endpoints = true;
  const client::AttemptsResult attempts = caller_->Run(std::move(call)).attempts;
  if (!attempts.has_final_reply) {
    ReportFateNotKnown(write_id, attempts);
    return kOutcomeUnknown;
  }
  ReportReply(attempts, RequestKind::kFate);
  const protocol::WriteFate::Kind fate = FateKindOf(attempts.reply->decoded);
  if (fate == protocol::WriteFate::Kind::kCommitted && txn_has_reads_) {
    reporter_->ReportFailure(
        "values_not_known",
        "what the transaction has read is not known; `read` shows the current values",
        std::nullopt);
    return kOutcomeUnknown;
  }
  if (fate == protocol::WriteFate::Kind::kCommitted) return kOk;
  return fate == protocol::WriteFate::Kind::kUnknown ? kOutcomeUnknown : kFailed;
}

void WriteDelivery::ReportFateNotKnown(const client::WriteId& write_id,
                                       const client::AttemptsResult& attempts) {
  std::string reason = attempts.reply && !attempts.was_cancelled
                           ? client::ErrorTextOf(attempts.reply->decoded)
                           : client::DescribeProblems(attempts, endpoint_names_);
  // Cut "nothing was done", which refers to the `fate` request but would seem to mean the write.
  reason = reason.substr(0, reason.find(Concat("; ", protocol::phrases::kNothingDone)));
  reporter_->ReportFailure(attempts.was_cancelled ? NoReplyReason(attempts) : "fate_not_known",
                           Concat("its outcome is not known yet: ", reason, "; ",
                                  FateCommandOf(write_id), " asks again"),
                           write_id);
}

void WriteDelivery::ReportReply(const client::AttemptsResult& attempts, RequestKind request_kind) {
  const int64_t duration_ms = (caller_->Now() - started_at_).ToMillis();
  RequestContext context{endpoint_names_.names.at(attempts.reply->endpoint), 0, duration_ms,
                         client::SummarizeProblems(attempts, endpoint_names_)};
  context.is_registration = request_kind == RequestKind::kRegistration;
  context.is_automatic_fate_query = request_kind == RequestKind::kFate;
  context.lacks_result = context.is_automatic_fate_query &&
                         (txn_has_reads_ || FateKindOf(attempts.reply->decoded) !=
                                                protocol::WriteFate::Kind::kCommitted);
  commit_index_ = client::CommitIndexOf(attempts.reply->decoded);
  was_key_missing_ = SaysKeyWasMissing(attempts.reply->decoded);
  reporter_->ReportReply(context, *attempts.reply);
}

}  // namespace tidemark::cli
