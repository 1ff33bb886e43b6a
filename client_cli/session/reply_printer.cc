#include "client_cli/session/reply_printer.h"

#include <utility>
#include <variant>

#include "client/describe.h"
#include "client/reply.h"
#include "client_cli/output/keys.h"
#include "client_cli/output/render.h"
#include "common/base/concat.h"
#include "protocol/error_phrases.h"

namespace tidemark::cli {
namespace {

using json::Json;

Json ToJson(const client::WriteId& id) {
  std::string tag;
  AppendHex(id.tag, 16, &tag);
  return Json::Object(
      {{"writer", Json::Number(id.writer)}, {"seq", Json::Number(id.seq)}, TextField("tag", tag)});
}

// Returns the read if `command` is a read-your-writes read of one key, and otherwise null.
const RywRead* RywReadIn(const Command& command) {
  return std::get_if<RywRead>(std::get_if<client::ReadRequest>(&command));
}

bool ReadsManyKeys(const Command& command) {
  return std::holds_alternative<ListKeys>(command) || std::holds_alternative<CountKeys>(command) ||
         std::holds_alternative<client::BatchRead>(command);
}

bool HasStalenessBound(const Command& command) {
  if (const auto* const list = std::get_if<ListKeys>(&command)) {
    return list->scan.max_staleness.has_value();
  }
  if (const auto* const count = std::get_if<CountKeys>(&command)) {
    return count->scan.max_staleness.has_value();
  }
  if (const auto* const batch = std::get_if<client::BatchRead>(&command)) {
    return batch->max_staleness.has_value();
  }
  const RywRead* const read = RywReadIn(command);
  return read != nullptr && read->max_staleness;
}

bool RepeatsStalenessBound(const protocol::Reply& reply) {
  return std::visit(
      [](const auto& body) {
        if constexpr (requires { body.bounds; }) return body.bounds.max_staleness.has_value();
        return false;
      },
      reply.body);
}

// Returns false for an ordinary reply, so that IndexOfStaleRead's JSON tree need not be built.
bool MayBeStale(const RequestContext& context, const protocol::Reply& reply) {
  if (context.min_index == 0 || !client::WasEvaluated(reply)) return false;
  const protocol::ServedByNode* const served = client::FindServingNode(reply);
  if (served == nullptr) return true;
  const auto* const follower = std::get_if<protocol::ServedByFollower>(served);
  return follower != nullptr && follower->follower_applied_index.value() < context.min_index;
}

bool HasIfBehind(const Command& command) {
  const RywRead* const read = RywReadIn(command);
  return read != nullptr && read->if_behind;
}

bool AwaitsMembershipChange(const Command& command) {
  const auto* const add = std::get_if<AddMemberIfMissing>(&command);
  return std::holds_alternative<ChangeMemberAndWait>(command) || (add != nullptr && add->wait);
}

// Returns what to try after no node has answered, beginning with "; ". May be empty.
std::string AdviceAfterSilence(const ClusterControl& cluster) {
  if (cluster.IsUnrecoverable()) return "";  // ReportFailure adds the hint for that case
  const std::string recovery_hint = cluster.RecoveryHint();
  if (!recovery_hint.empty()) return Concat("; ", recovery_hint);
  // Non-Tidemark nodes may not support `status`.
  if (!cluster.DescribeUnansweredRequests().empty()) return "";
  return "; `status` shows which nodes run and which one leads";
}

}  // namespace

// Names the unanswered request, since it may be an internal one that the user did not type.
std::string UnansweredRequestsSuffix(const ClusterControl& cluster) {
  const std::string unanswered_requests = cluster.DescribeUnansweredRequests();
  return unanswered_requests.empty() ? "" : Concat("; no answer came to ", unanswered_requests);
}

void ReplyPrinter::ReportResult(const client::AttemptsResult& attempts, uint64_t min_index) {
  if (!attempts.reply) {
    ReportNoReply(attempts);
    if (NoReplyReason(attempts) == "no_answer") SuggestStaleRead();
    return;
  }
  const client::Reply& reply = *attempts.reply;
  const RequestContext context{sender_.node_names()[reply.endpoint], min_index,
                               attempts.duration.ToMillis(),
                               client::SummarizeProblems(attempts, sender_.endpoint_names())};
  const protocol::Error* const error = client::FindError(reply.decoded);
  if (error == nullptr) return ReportReply(context, reply);

  // A read that finds no key has succeeded, unless the user says otherwise.
  const bool is_key_missing = error->code == protocol::ErrorCode::kKeyMissing;
  if (!is_key_missing || fails_on_missing()) out_->RaiseExitStatus(kFailed);
  ReportReply(context, reply);
  if (is_key_missing) WarnOfTrailingSemicolon();
  // A fenced node refuses stale reads too.
  const bool is_fenced = error->text.contains(protocol::phrases::kForcedCluster);
  if (client::IsNodeFailure(reply.decoded) && !is_fenced) SuggestStaleRead();
}

void ReplyPrinter::ReportAdminChange(const client::AttemptsResult& attempts,
                                     const std::string& text_if_uncertain) {
  const bool succeeded = attempts.reply && !client::IsError(attempts.reply->decoded);
  if (succeeded) {
    out_->MarkClusterChanged();
    return ReportResult(attempts);
  }
  out_->RaiseExitStatus(kFailed);
  if (!attempts.is_outcome_uncertain) return ReportResult(attempts);

  out_->RaiseExitStatus(kOutcomeUnknown);
  if (!attempts.reply) return ReportNoReply(attempts, text_if_uncertain);
  ReportResult(attempts);
  // Even if the last node rejected the request, an earlier attempt at another node may have
  // succeeded.
  if (client::CertaintyOf(attempts.reply->decoded) != client::WriteCertainty::kUnknown) {
    out_->ReportError("outcome_not_known", text_if_uncertain, {});
  }
}

void ReplyPrinter::ReportNoReply(const client::AttemptsResult& attempts,
                                 std::string_view text_if_uncertain) {
  std::string message = client::DescribeProblems(attempts, sender_.endpoint_names());
  if (!text_if_uncertain.empty()) ConcatTo(&message, "; ", text_if_uncertain);
  const std::string_view reason = NoReplyReason(attempts);
  out_->RaiseExitStatus(reason == "unreachable" ? kUnreachable : kFailed);
  if (reason == "no_answer") message += AdviceAfterSilence(sender_.cluster());
  if (reason == "disconnected") message += sender_.AdviceIfUnreachable();
  ReportFailure(reason, message, std::nullopt);
}

void ReplyPrinter::ReportReply(const RequestContext& context, const client::Reply& reply) {
  SaveSession();
  WarnIfStale(reply.decoded);
  const std::optional<uint64_t> stale_index = MayBeStale(context, reply.decoded)
                                                  ? IndexOfStaleRead(context, reply.ParseBody())
                                                  : std::nullopt;
  if (stale_index) ReportStaleRead(*stale_index, context.min_index);

  if (std::holds_alternative<SingleKeyTxn>(*line_.command)) {
    const auto* const txn = std::get_if<protocol::TxnOk>(&reply.decoded.body);
    if (txn != nullptr && !txn->ops.empty()) return ReportSingleKeyTxn(context, *txn, reply);
  }

  const bool is_stale = stale_index.has_value();
  const bool has_failed = client::IsError(reply.decoded) || context.lacks_result;
  switch (out_->format()) {
    case OutputFormat::kText:
      return PrintAsText(context, reply, is_stale);
    case OutputFormat::kBare:
      if (has_failed) return PrintError(RenderText(context, reply, is_stale));
      return out_->PrintLine(RenderBare(context, reply.decoded, PositionText(reply)));
    case OutputFormat::kJson:
      out_->PrintLine(reply.ParseReceivedBody().ToMessageText());
      if (has_failed && !options_.is_interactive) PrintError(RenderText(context, reply, is_stale));
      return;
  }
}

// Reports a read that was served before the index that it had asked for.
void ReplyPrinter::ReportStaleRead(uint64_t served_index, uint64_t min_index) {
  out_->RaiseExitStatus(kFailed);
  if (out_->format() == OutputFormat::kText) return;  // the reply's own text will say so
  PrintError(Concat(out_->LinePrefix(), "this answer is stale: it was served at index ",
                    served_index, ", but the read asked for index ", min_index));
}

void ReplyPrinter::PrintAsText(const RequestContext& context, const client::Reply& reply,
                               bool is_stale) {
  TextStyle style = TextStyle::kAnswer;
  if (client::IsError(reply.decoded) || is_stale) {
    style = TextStyle::kError;
  } else if (std::holds_alternative<protocol::MembersOk>(reply.decoded.body)) {
    style = TextStyle::kDefault;  // a table
  }
  out_->PrintLine(RenderText(context, reply, is_stale), style);

  // If the client's only command was a write, print the session token, so that another client can
  // continue the session.
  const bool has_written = client::CommitIndexOf(reply.decoded) > 0;
  if (!options_.is_single_command || !has_written) return;
  if (const std::optional<client::SessionPosition> position = session_.position()) {
    out_->PrintLine("session " + client::ToText(*position));
  }
}

std::string ReplyPrinter::RenderText(const RequestContext& context, const client::Reply& reply,
                                     bool is_stale) const {
  RequestContext full_context = CompleteContext(context, reply);
  full_context.is_stale = is_stale;
  const std::string text = RenderReply(full_context, reply.decoded);
  return client::IsError(reply.decoded) ? Concat(out_->LinePrefix(), text) : text;
}

// Returns what a write prints in the bare format: the session token, or else the commit index of a
// third-party node.
std::string ReplyPrinter::PositionText(const client::Reply& reply) const {
  if (const std::optional<client::SessionPosition> position = session_.position()) {
    return client::ToText(*position);
  }
  if (node_implementation_.is_third_party()) return Concat(client::CommitIndexOf(reply.decoded));
  return "";
}

void ReplyPrinter::ReportSingleKeyTxn(const RequestContext& context, const protocol::TxnOk& ok,
                                      const client::Reply& reply) {
  const protocol::TxnOp& first_op = ok.ops.front();
  const bool is_key_missing = first_op.value.empty();
  if (is_key_missing && fails_on_missing()) out_->RaiseExitStatus(kFailed);
  if (out_->format() == OutputFormat::kJson) {
    return out_->PrintLine(reply.ParseBody().ToMessageText());
  }

  const bool is_bare = out_->format() == OutputFormat::kBare;
  if (is_key_missing) {
    const std::string text =
        Concat(out_->LinePrefix(), "key ", RenderJson(first_op.key), " does not exist");
    if (is_bare) return PrintError(text);
    return out_->PrintLine(RenderCommitted(text, context, ok.commit_index), TextStyle::kError);
  }
  const std::string value = RenderJson(first_op.value);
  if (is_bare) return out_->PrintLine(value);
  out_->PrintLine(RenderCommitted(value, context, ok.commit_index), TextStyle::kAnswer);
}

void ReplyPrinter::ReportFailure(std::string_view reason, const std::string& text,
                                 const std::optional<client::WriteId>& unsettled_write) {
  if (options_.is_interactive && reason == "interrupted") {
    out_->PrintLine("");  // the cursor is after the echoed ^C
  }
  std::string message = text;
  if (reason == "unreachable") {
    message += sender_.AdviceIfUnreachable();
  } else {
    const ClusterControl& cluster = sender_.cluster();
    if (reason == "no_answer") message += UnansweredRequestsSuffix(cluster);
    if (cluster.IsUnrecoverable()) ConcatTo(&message, "; ", cluster.RecoveryHint());
  }
  Printer::JsonFields extra_fields;
  if (unsettled_write) extra_fields.emplace_back("write_id", ToJson(*unsettled_write));
  out_->ReportError(reason, message, std::move(extra_fields));
}

void ReplyPrinter::WarnIfStale(const protocol::Reply& reply) {
  const std::optional<protocol::Staleness> staleness = client::StalenessOf(reply);
  if (!staleness || has_warned_of_staleness_) return;
  has_warned_of_staleness_ = true;
  const std::string age = staleness->age
                              ? Concat("it is at most ", staleness->age->ToMillis(), " ms old")
                              : "its age is unknown";
  out_->PrintHint(Concat(
      out_->LinePrefix(),
      "warning: this answer is stale, because the node has no contact with a majority; ", age));
}

void ReplyPrinter::WarnOfTrailingSemicolon() const {
  if (!options_.has_prompt || line_.word_with_semicolon.empty()) return;
  out_->PrintHint(Concat("the ; is part of \"", line_.word_with_semicolon,
                         "\": a command needs none at its end"));
}

void ReplyPrinter::SuggestStaleRead() const {
  const Command& command = *line_.command;
  if (node_implementation_.is_third_party() || session_.is_caught_up()) return;
  if (options_.stale_if_error || HasStalenessBound(command)) return;
  std::string_view advice;
  if (const RywRead* const read = RywReadIn(command)) {
    if (read->index) return;  // the user has already said which index the read must see
    advice = "add --last-write-index 0";
  } else if (ReadsManyKeys(command)) {
    advice = "start the client with --stale-if-error-ms any";
  } else {
    return;
  }
  out_->PrintHint(Concat(out_->LinePrefix(),
                         "a read without a session token must wait for the leader's confirmation; "
                         "to accept old data, ",
                         advice));
}

RequestContext ReplyPrinter::CompleteContext(RequestContext context,
                                             const client::Reply& reply) const {
  context.is_role_unknown =
      node_implementation_.is_third_party() && reply.ParseBody().Find("reason") == nullptr;
  context.has_third_party_nodes = node_implementation_.is_third_party();
  // The first read of a session has a bound that the user did not give. The reply repeats it.
  context.has_staleness_bound =
      HasStalenessBound(*line_.command) || RepeatsStalenessBound(reply.decoded);
  context.has_if_behind = HasIfBehind(*line_.command);
  context.session_index = session_.min_index();
  context.awaits_membership_change = AwaitsMembershipChange(*line_.command);
  context.recovery_hint = sender_.cluster().RecoveryHint();
  context.is_local_cluster = options_.cluster_mode != ClusterMode::kRemote;
  context.is_single_command = options_.is_single_command;
  context.is_explained_by_replica =
      reply.decoded.explanation && sender_.IsReadReplica(reply.endpoint);
  return context;
}

RequestContext ReplyPrinter::MakeReadContext(const client::AttemptsResult& attempts,
                                             uint64_t min_index) const {
  return {.node = sender_.node_names()[attempts.reply->endpoint],
          .min_index = min_index,
          .duration_ms = attempts.duration.ToMillis(),
          .has_staleness_bound = HasStalenessBound(*line_.command)};
}

}  // namespace tidemark::cli
