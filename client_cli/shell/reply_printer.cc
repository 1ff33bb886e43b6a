#include "client_cli/shell/reply_printer.h"

#include <utility>
#include <variant>

#include "client/describe.h"
#include "client/reply.h"
#include "client_cli/output/keys.h"
#include "client_cli/output/render.h"
#include "common/base/concat.h"

namespace tidemark::cli {
namespace {

using json::Json;

Json ToJson(const client::WriteId& id) {
  std::string tag;
  AppendHex(id.tag, 16, &tag);
  return Json::Object(
      {{"writer", Json::Number(id.writer)}, {"seq", Json::Number(id.seq)}, TextMember("tag", tag)});
}

bool BoundsStaleness(const Command& command) {
  if (const auto* const list = std::get_if<ListKeys>(&command))
    return list->scan.max_staleness.has_value();
  if (const auto* const count = std::get_if<CountKeys>(&command))
    return count->scan.max_staleness.has_value();
  if (const auto* const batch = std::get_if<client::BatchRead>(&command))
    return batch->max_staleness.has_value();
  const auto* const read = std::get_if<RywRead>(std::get_if<client::ReadRequest>(&command));
  return read != nullptr && read->max_staleness;
}

bool HasIfBehind(const Command& command) {
  const auto* const read = std::get_if<RywRead>(std::get_if<client::ReadRequest>(&command));
  return read != nullptr && read->if_behind;
}

bool AwaitsItsChange(const Command& command) {
  const auto* const add = std::get_if<AddIfMissing>(&command);
  return std::holds_alternative<CompleteChange>(command) || (add != nullptr && add->wait);
}

}  // namespace

// Names the unanswered request, since it may be an internal one that the user did not type.
std::string WhatIsUnanswered(const ClusterControl& cluster) {
  const std::string requests = cluster.UnansweredRequests();
  return requests.empty() ? "" : Concat("; no answer came to ", requests);
}

void ReplyPrinter::Report(const client::AttemptsResult& attempts, uint64_t need) {
  if (!attempts.reply) {
    ReportNoReply(attempts);
    if (ReasonOf(attempts) == "no_answer") HintAtOldData();
    return;
  }
  const protocol::Error* error = client::ErrorIn(attempts.reply->typed);
  // A read that finds no key has succeeded, unless the user says otherwise.
  const bool missing = error != nullptr && error->code == protocol::ErrorCode::kKeyMissing;
  if (error != nullptr && (!missing || fails_on_missing())) out_->RaiseExitStatus(kFailed);
  ReportReply({sender_.nodes()[attempts.reply->endpoint], need, attempts.took.ToMillis(),
               client::SummarizeProblems(attempts, sender_.words())},
              *attempts.reply);
  if (missing) HintAtSemicolon();
  if (client::IsFailureOfNode(attempts.reply->typed)) HintAtOldData();
}

void ReplyPrinter::ReportChange(const client::AttemptsResult& attempts, const std::string& doubt) {
  const bool succeeded = attempts.reply && !client::IsError(attempts.reply->typed);
  if (succeeded) out_->NoteChange();
  if (!succeeded) out_->RaiseExitStatus(kFailed);
  if (succeeded || !attempts.uncertain) return Report(attempts);
  out_->RaiseExitStatus(kUnknown);
  if (!attempts.reply) return ReportNoReply(attempts, doubt);
  Report(attempts);
  // Even if the last node rejected the request, an earlier attempt at another node may have
  // succeeded.
  if (client::CertaintyOf(attempts.reply->typed) != client::Certainty::kUnknown) {
    out_->ReportError("outcome_not_known", doubt, {});
  }
}

void ReplyPrinter::ReportNoReply(const client::AttemptsResult& attempts, std::string_view doubt) {
  std::string text = client::DescribeProblems(attempts, sender_.words());
  if (!doubt.empty()) ConcatTo(&text, "; ", doubt);
  const std::string_view reason = ReasonOf(attempts);
  out_->RaiseExitStatus(reason == "unreachable" ? kUnreachable : kFailed);
  if (reason == "no_answer" && !sender_.cluster().IsLost()) {
    const std::string recovery_hint = sender_.cluster().RecoveryHint();
    if (!recovery_hint.empty()) {
      ConcatTo(&text, "; ", recovery_hint);
    } else if (sender_.cluster()
                   .UnansweredRequests()
                   .empty()) {  // non-Tidemark nodes may not support `status`
      text += "; `status` shows which nodes run and which one leads";
    }
  }
  if (reason == "disconnected") text += sender_.WhatToDo();
  ReportFailure(reason, text, std::nullopt);
}

void ReplyPrinter::ReportReply(const RequestContext& context, const client::Reply& reply) {
  SaveSession();
  const bool error = client::IsError(reply.typed);
  const uint64_t commit_index = client::CommitIndexIn(reply.typed);
  NoteStaleness(reply.typed);
  const std::optional<uint64_t> stale_at =
      client::HasSeenTheState(reply.typed) ? IndexOfStaleRead(context, reply.body) : std::nullopt;
  if (stale_at) out_->RaiseExitStatus(kFailed);
  if (stale_at && out_->format() != OutputFormat::kText) {
    PrintError(Concat(out_->Where(), "this answer is stale: it was served at index ", *stale_at,
                      ", but the read asked for index ", context.need));
  }
  const auto* const txn = std::get_if<protocol::TxnOk>(&reply.typed.body);
  if (std::holds_alternative<Exchange>(*line_.command) && txn != nullptr && !txn->ops.empty())
    return ReportExchange(context, *txn, reply.body);
  const bool failed = error || context.lacks_result;
  if (out_->format() == OutputFormat::kBare && !failed) {
    const std::optional<client::Seen> seen = session_.seen();
    const std::string index = kind_.is_plain() ? Concat(commit_index) : "";
    return out_->PrintLine(RenderBare(context, reply.typed, seen ? client::ToText(*seen) : index));
  }
  RequestContext reported = WithContext(context, reply);
  reported.is_stale = stale_at.has_value();
  const std::string text = Concat(error ? out_->Where() : "", RenderReply(reported, reply.typed));
  if (out_->format() == OutputFormat::kText) {
    const bool is_table = std::holds_alternative<protocol::MembersOk>(reply.typed.body);
    out_->PrintLine(text, error || stale_at ? Tone::kError
                          : is_table        ? Tone::kPlain
                                            : Tone::kAnswer);
    // If the client's only command was a write, print the session token, so that another client can
    // continue the session.
    const std::optional<client::Seen> seen = session_.seen();
    const bool wrote = commit_index > 0;
    if (options_.one_command && wrote && seen) out_->PrintLine("session " + client::ToText(*seen));
    return;
  }
  if (out_->format() == OutputFormat::kJson) out_->PrintLine(reply.as_sent().Spaced());
  if (failed && (!options_.terminal || out_->format() == OutputFormat::kBare)) PrintError(text);
}

void ReplyPrinter::ReportExchange(const RequestContext& context, const protocol::TxnOk& ok,
                                  const json::Json& body) {
  const protocol::TxnOp& result = ok.ops.front();
  const bool missing = result.value.empty();
  if (missing && fails_on_missing()) out_->RaiseExitStatus(kFailed);
  if (out_->format() == OutputFormat::kJson) return out_->PrintLine(body.Spaced());
  const std::string text = missing
                               ? Concat(out_->Where(), "key ", Shown(result.key), " does not exist")
                               : Shown(result.value);
  if (out_->format() == OutputFormat::kBare)
    return missing ? PrintError(text) : out_->PrintLine(text);
  out_->PrintLine(RenderCommitted(text, context, ok.commit_index),
                  missing ? Tone::kError : Tone::kAnswer);
}

void ReplyPrinter::ReportFailure(std::string_view reason, const std::string& text,
                                 const std::optional<client::WriteId>& unsettled) {
  if (options_.terminal && reason == "interrupted") {
    out_->PrintLine("");  // the cursor is after the echoed ^C
  }
  Printer::Members more;
  if (unsettled) more.emplace_back("write_id", ToJson(*unsettled));
  if (reason == "unreachable")
    return out_->ReportError(reason, text + sender_.WhatToDo(), std::move(more));
  out_->ReportError(
      reason,
      Concat(text, reason == "no_answer" ? WhatIsUnanswered(sender_.cluster()) : "",
             sender_.cluster().IsLost() ? "; " + sender_.cluster().RecoveryHint() : ""),
      std::move(more));
}

void ReplyPrinter::NoteStaleness(const protocol::Reply& reply) {
  const std::optional<protocol::Staleness> mark = client::StalenessIn(reply);
  if (!mark || std::exchange(was_stale_, true)) return;
  out_->Hint(
      Concat(out_->Where(),
             "warning: this answer is stale, because the node has no contact with a majority; ",
             mark->age ? Concat("it is at most ", mark->age->ToMillis(), " ms old")
                       : "its age is unknown"));
}

void ReplyPrinter::HintAtSemicolon() const {
  if (!options_.has_prompt || line_.with_semicolon.empty()) return;
  out_->Hint(
      Concat("the ; is part of \"", line_.with_semicolon, "\": a command needs none at its end"));
}

void ReplyPrinter::HintAtOldData() const {
  const Command& command = *line_.command;
  if (options_.mode != Mode::kRemote || session_.is_caught_up()) return;
  if (options_.stale_if_error || BoundsStaleness(command)) return;
  const auto* const get = std::get_if<RywRead>(std::get_if<client::ReadRequest>(&command));
  const bool reads_many = std::holds_alternative<ListKeys>(command) ||
                          std::holds_alternative<CountKeys>(command) ||
                          std::holds_alternative<client::BatchRead>(command);
  if (get != nullptr ? get->index.has_value() : !reads_many) return;
  out_->Hint(Concat(out_->Where(),
                    "a read without a session token needs a leader; to accept old data, ",
                    get != nullptr ? "add --last-write-index 0"
                                   : "start the client with --stale-if-error-ms any"));
}

RequestContext ReplyPrinter::WithContext(RequestContext context, const client::Reply& reply) const {
  context.role_is_unknown = kind_.is_plain() && reply.body.Find("reason") == nullptr;
  context.plain_nodes = kind_.is_plain();
  context.bounds_staleness = BoundsStaleness(*line_.command);
  context.has_if_behind = HasIfBehind(*line_.command);
  context.session_index = session_.index();
  context.completes = AwaitsItsChange(*line_.command);
  context.recovery_hint = sender_.cluster().RecoveryHint();
  context.own_cluster = options_.mode != Mode::kRemote;
  context.one_command = options_.one_command;
  context.explained_by_replica = reply.typed.explanation && sender_.IsReadReplica(reply.endpoint);
  return context;
}

RequestContext ReplyPrinter::HowAsked(const client::AttemptsResult& attempts, uint64_t need) const {
  return {.node = sender_.nodes()[attempts.reply->endpoint],
          .need = need,
          .took_ms = attempts.took.ToMillis(),
          .bounds_staleness = BoundsStaleness(*line_.command)};
}

}  // namespace tidemark::cli
