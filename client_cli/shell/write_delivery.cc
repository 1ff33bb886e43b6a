#include "client_cli/shell/write_delivery.h"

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
void BeginAfterLastAsked(const client::AttemptsResult& attempts, std::vector<size_t>* endpoints) {
  const size_t last =
      attempts.problems.empty() ? attempts.reply->endpoint : attempts.problems.back().endpoint;
  const auto at = std::find(endpoints->begin(), endpoints->end(), last);
  if (at != endpoints->end()) std::rotate(endpoints->begin(), at + 1, endpoints->end());
}

bool Reads(const client::WriteRequest& write) {
  const auto* txn = std::get_if<client::Txn>(&write);
  return txn != nullptr && std::any_of(txn->operations.begin(), txn->operations.end(),
                                       [](const client::Operation& one) {
                                         return one.f == "r" || one.f == "add" || one.f == "delete";
                                       });
}

// Whether any Maelstrom node understands the write. Such a node would ignore a condition or a TTL.
bool IsPlainWrite(const client::WriteRequest& request) {
  const auto is_plain = [](const client::Operation& one) {
    return one.f == "r" || one.f == "w" || one.f == "append";
  };
  return std::visit(
      Overloaded{
          [](const client::Write& write) { return !write.if_index && !write.ttl; },
          [](const client::Cas&) { return true; },
          [](const client::Delete& deletion) { return !deletion.if_index; },
          [&](const client::Txn& txn) { return std::ranges::all_of(txn.operations, is_plain); },
          [](const client::ChangeMember&) { return false; }},
      request);
}

bool LacksOpen(const client::CallResult& result) {
  if (result.write || result.validation || !result.attempts.reply) return false;
  const protocol::Error* const error = client::ErrorIn(result.attempts.reply->typed);
  return error != nullptr && error->code == protocol::ErrorCode::kNotSupported;
}

std::string FateCommandOf(const client::WriteId& write) {
  return FateCommand(write.writer, write.seq, write.tag);
}

protocol::Fated::Kind FateIn(const protocol::Reply& reply) {
  const auto* ok = std::get_if<protocol::FateOk>(&reply.body);
  return ok == nullptr ? protocol::Fated::Kind::kUnknown : ok->fate.kind;
}

}  // namespace

std::string_view ReasonOf(const client::AttemptsResult& attempts) {
  using Kind = client::Problem::Kind;
  if (attempts.cancelled) return "interrupted";
  const auto has = [&attempts](Kind kind) {
    return std::any_of(attempts.problems.begin(), attempts.problems.end(),
                       [kind](const client::Problem& one) { return one.kind == kind; });
  };
  if (has(Kind::kSilent)) return "no_answer";
  if (has(Kind::kDenied)) return "denied";
  return has(Kind::kDisconnected) ? "disconnected" : "unreachable";
}

Delivery::Delivery(Caller* caller, client::SessionState* session, Reporter* reporter,
                   const client::EndpointWords* words, Duration timeout, NodeKind* kind,
                   UnsettledWrites* unsettled)
    : caller_(caller),
      session_(session),
      reporter_(reporter),
      words_(*words),
      timeout_(timeout),
      kind_(kind),
      unsettled_(unsettled),
      since_(caller->Now()) {}

ExitStatus Delivery::Deliver(const std::string& line, const client::WriteRequest& write,
                             std::vector<size_t> endpoints, bool is_routed,
                             std::optional<size_t> opens_at, const RunCall& run) {
  since_ = caller_->Now();
  reads_ = Reads(write);
  if (kind_->is_plain()) return DeliverWithoutId(write, endpoints);
  client::Call call = client::CallOf(write, session_);
  call.plan = caller_->PlanFor(endpoints, timeout_);
  call.plan.then_all = true;
  call.plan.is_routed = is_routed;
  call.opens_at = opens_at;
  const client::CallResult result = run ? run(std::move(call)) : caller_->Run(std::move(call));
  if (kind_->may_be_plain() && LacksOpen(result)) {
    kind_->ConfirmPlain();
    return DeliverWithoutId(write, endpoints);
  }
  once_ = result.once;
  return Conclude(line, result, std::move(endpoints));
}

// Without an id, a write is retried at the next node only if it certainly had no effect.
ExitStatus Delivery::DeliverWithoutId(const client::WriteRequest& write,
                                      const std::vector<size_t>& endpoints) {
  client::Call call = client::CallOf(write, session_);
  call.is_write = false;
  if (!IsPlainWrite(write)) {
    reporter_->ReportFailure("not_possible",
                             "this command needs Tidemark's own nodes; nothing was written",
                             std::nullopt);
    return kFailed;
  }
  client::AttemptsResult attempts;
  for (size_t turn = 0;; ++turn) {
    // After trying every node, pause before the next round, since they may be electing a leader.
    if (turn > 0 && turn % endpoints.size() == 0) {
      const Time next = caller_->Now() + Duration::Millis(50);
      if (!attempts.reply || next >= since_ + timeout_ || !caller_->PauseUntil(next)) break;
    }
    call.plan = caller_->PlanFor({endpoints[turn % endpoints.size()]}, timeout_);
    const client::CallResult result = caller_->Run(call);
    if (!result.problem.empty()) return ReportNotSent(result);
    // Keep an earlier node's error reply, which is more informative than a failure to connect.
    if (result.attempts.sent > 0 || !attempts.reply) attempts = result.attempts;
    if (attempts.decided || attempts.uncertain || result.attempts.cancelled) break;
  }
  if (!attempts.reply && !attempts.uncertain) return ReportNotSent({.attempts = attempts});
  if (attempts.reply) ReportAnswer(attempts);
  if (!attempts.uncertain) return client::IsError(attempts.reply->typed) ? kFailed : kOk;
  reporter_->ReportFailure(
      attempts.reply ? "outcome_not_known" : ReasonOf(attempts),
      Concat(attempts.reply ? "" : client::DescribeProblems(attempts, words_) + "; ",
             "the write may or may not have happened. It is not repeated, because these nodes "
             "could apply it twice"),
      std::nullopt);
  return kUnknown;
}

client::Call Delivery::Repetition(const client::ChangeMember& change) const {
  client::Call call = client::CallOf(change, session_, /*wait=*/true);
  call.is_write = false;  // do not assign a new write id; the original one is inserted below
  call.body.insert(1, Concat(R"("once": )", once_, ", "));
  return call;
}

ExitStatus Delivery::Conclude(const std::string& line, const client::CallResult& result,
                              std::vector<size_t> endpoints) {
  const client::AttemptsResult& attempts = result.attempts;
  if (!result.write || (!attempts.reply && !attempts.uncertain)) return ReportNotSent(result);
  if (attempts.decided || !attempts.uncertain) {
    const protocol::Reply& reply = attempts.reply->typed;
    ReportAnswer(attempts);
    if (client::IsForgotten(reply)) return kUnknown;
    return client::IsError(reply) ? kFailed : kOk;
  }
  unsettled_->Add(result.call, line);
  ReportUnsettled(*result.write, attempts);
  if (attempts.cancelled) return kUnknown;
  BeginAfterLastAsked(attempts, &endpoints);
  return AskFate(*result.write, std::move(endpoints));
}

ExitStatus Delivery::ReportNotSent(const client::CallResult& result) {
  const client::AttemptsResult& attempts = result.attempts;
  if (!result.problem.empty()) {
    reporter_->ReportFailure("syntax", result.problem, std::nullopt);
    return kFailed;
  }
  if (attempts.reply) {
    ReportAnswer(attempts, result.validation ? Request::kWrite : Request::kOpen);
    return kFailed;
  }
  const std::string problems = client::DescribeProblems(attempts, words_);
  reporter_->ReportFailure(ReasonOf(attempts), Concat(problems, "; nothing was written"),
                           std::nullopt);
  return ReasonOf(attempts) == "unreachable" ? kUnreachable : kFailed;
}

void Delivery::ReportUnsettled(const client::WriteId& write,
                               const client::AttemptsResult& attempts) {
  if (attempts.reply && !attempts.cancelled) return ReportAnswer(attempts);
  const std::string next =
      attempts.cancelled
          ? Concat("; it may or may not have happened: ", FateCommandOf(write), " shows which")
          : "; asking for its outcome";
  reporter_->ReportFailure(ReasonOf(attempts), client::DescribeProblems(attempts, words_) + next,
                           write);
}

ExitStatus Delivery::AskFate(const client::WriteId& write, std::vector<size_t> endpoints) {
  client::Call call = client::CallOf(client::Fate{write}, session_);
  call.plan = caller_->PlanFor(std::move(endpoints), timeout_);
  call.plan.then_all = true;
  const client::AttemptsResult attempts = caller_->Run(std::move(call)).attempts;
  if (!attempts.decided) {
    ReportFateNotKnown(write, attempts);
    return kUnknown;
  }
  ReportAnswer(attempts, Request::kFate);
  const protocol::Fated::Kind fate = FateIn(attempts.reply->typed);
  if (fate == protocol::Fated::Kind::kCommitted && reads_) {
    reporter_->ReportFailure(
        "values_not_known",
        "what the transaction has read is not known; `read` shows the current values",
        std::nullopt);
    return kUnknown;
  }
  if (fate == protocol::Fated::Kind::kCommitted) return kOk;
  return fate == protocol::Fated::Kind::kUnknown ? kUnknown : kFailed;
}

void Delivery::ReportFateNotKnown(const client::WriteId& write,
                                  const client::AttemptsResult& attempts) {
  std::string why = attempts.reply && !attempts.cancelled
                        ? client::ErrorTextIn(attempts.reply->typed)
                        : client::DescribeProblems(attempts, words_);
  // Cut "nothing was done", which refers to the `fate` request but would seem to mean the write.
  why = why.substr(0, why.find(Concat("; ", protocol::phrases::kNothingDone)));
  reporter_->ReportFailure(
      attempts.cancelled ? ReasonOf(attempts) : "fate_not_known",
      Concat("its outcome is not known yet: ", why, "; ", FateCommandOf(write), " asks again"),
      write);
}

void Delivery::ReportAnswer(const client::AttemptsResult& attempts, Request request) {
  const int64_t took_ms = (caller_->Now() - since_).ToMillis();
  RequestContext context{words_.names.at(attempts.reply->endpoint), 0, took_ms,
                         client::SummarizeProblems(attempts, words_)};
  context.opening = request == Request::kOpen;
  context.of_write = request == Request::kFate;
  context.lacks_result = context.of_write && (reads_ || FateIn(attempts.reply->typed) !=
                                                            protocol::Fated::Kind::kCommitted);
  commit_index_ = client::CommitIndexIn(attempts.reply->typed);
  reporter_->ReportReply(context, *attempts.reply);
}

}  // namespace tidemark::cli
