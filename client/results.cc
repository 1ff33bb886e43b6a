#include "client/results.h"

#include <algorithm>
#include <string>
#include <string_view>
#include <utility>
#include <variant>

#include "client/reply.h"
#include "client/token.h"
#include "common/base/assert.h"
#include "common/base/concat.h"
#include "protocol/command_fields.h"
#include "protocol/reply_names.h"
#include "protocol/requests.h"

namespace tidemark::client {
namespace {

Failure::Kind FailureKindOf(const protocol::Reply& reply) {
  using Code = protocol::ErrorCode;
  const protocol::Error* const error = FindError(reply);
  // Not an error, but a reply of an unexpected type.
  if (error == nullptr) return Failure::Kind::kUnavailable;
  if (IsTokenRejection(reply)) return Failure::Kind::kHistoryLost;
  switch (error->code) {
    case Code::kNotSupported:
      return Failure::Kind::kAccessDenied;
    case Code::kMalformed:
      return Failure::Kind::kInvalid;
    case Code::kAborted:
      return Failure::Kind::kCancelled;
    case Code::kKeyMissing:
      return Failure::Kind::kNoSuchKey;
    case Code::kPreconditionFailed:
      // A full store is not reported as kConditionFailed, because callers would reread and retry in
      // vain.
      if (error->reason == protocol::Reason::kDataFull) return Failure::Kind::kInvalid;
      return error->reason == protocol::Reason::kTooLarge ? Failure::Kind::kInvalid
                                                          : Failure::Kind::kConditionFailed;
    case Code::kUnavailable:
    case Code::kIndefinite:
      break;
  }
  return Failure::Kind::kUnavailable;  // includes error codes from later releases
}

// Returns the reply's error text, or why there is no reply, along with the endpoints that failed.
std::string FailureTextOf(const AttemptsResult& result, const EndpointNames& endpoint_names) {
  if (!result.reply) return DescribeProblems(result, endpoint_names);
  const std::string problems = SummarizeProblems(result, endpoint_names);
  const std::string text = ErrorTextOf(result.reply->decoded);
  return problems.empty() ? text : Concat(text, " (", problems, ")");
}

std::optional<Json> ToOptionalJson(const std::string& text) {
  return text.empty() ? std::nullopt : std::optional(Json::FromText(text));
}

Failure ToFailure(const AttemptsResult& result, const EndpointNames& endpoint_names,
                  std::string_view suffix_if_no_reply) {
  if (result.reply) {
    Failure failure{FailureKindOf(result.reply->decoded), FailureTextOf(result, endpoint_names)};
    if (const protocol::Error* const error = FindError(result.reply->decoded)) {
      if (error->reason) failure.reason = protocol::EnumName(*error->reason);
      failure.key = ToOptionalJson(error->key);
      failure.mod_index = error->mod_index;
    }
    return failure;
  }
  const bool is_access_denied = std::ranges::contains(
      result.problems, EndpointProblem::Kind::kDenied, &EndpointProblem::kind);
  return {is_access_denied ? Failure::Kind::kAccessDenied : Failure::Kind::kUnavailable,
          Concat(FailureTextOf(result, endpoint_names), suffix_if_no_reply)};
}

FateOk::Outcome ToFateOutcome(protocol::WriteFate::Kind kind) {
  switch (kind) {
    case protocol::WriteFate::Kind::kCommitted:
      return FateOk::Outcome::kCommitted;
    case protocol::WriteFate::Kind::kRefused:
      return FateOk::Outcome::kRefused;
    case protocol::WriteFate::Kind::kCancelled:
      return FateOk::Outcome::kCancelled;
    case protocol::WriteFate::Kind::kUnknown:
      break;
  }
  return FateOk::Outcome::kUnknown;
}

std::optional<Role> ToPublicRole(std::optional<MemberRole> role) {
  if (!role) return std::nullopt;
  return role == MemberRole::kVoter ? Role::kVoter : Role::kLearner;
}

std::string ServingNodeOf(const protocol::ServedByNode& served) {
  return std::visit([](const auto& by) { return by.served_by; }, served);
}

std::optional<Meta> ToPublicMeta(const std::optional<protocol::KeyMeta>& key_meta) {
  if (!key_meta) return std::nullopt;
  Meta meta{key_meta->mod_index, std::nullopt};
  if (key_meta->ttl_ms) meta.ttl = std::chrono::milliseconds(*key_meta->ttl_ms);
  return meta;
}

Change::Kind ToPublicChangeKind(protocol::Change::Kind kind) {
  switch (kind) {
    case protocol::Change::Kind::kWrite:
      break;
    case protocol::Change::Kind::kDelete:
      return Change::Kind::kDelete;
    case protocol::Change::Kind::kExpire:
      return Change::Kind::kExpire;
  }
  return Change::Kind::kWrite;
}

// Returns the body of the call's final reply if it has the type `Body`; otherwise null.
template <typename Body>
auto* FinalReplyAs(auto& attempts) {
  TM_ASSERT(!attempts.has_final_reply || attempts.reply);
  return attempts.has_final_reply ? std::get_if<Body>(&attempts.reply->decoded.body) : nullptr;
}

}  // namespace

WriteResult ToWriteResult(const CallResult& result, const EndpointNames& endpoint_names) {
  const AttemptsResult& attempts = result.attempts;
  TM_ASSERT(!attempts.has_final_reply || attempts.reply);
  if (!result.request_error.empty()) return Failure{Failure::Kind::kInvalid, result.request_error};
  if (result.failed_token_validation) {
    return ToFailure(attempts, endpoint_names, "; nothing was written");
  }
  if (!result.write_id) {
    Failure failure = ToFailure(attempts, endpoint_names, "");
    failure.text += "; nothing was written, because the client has no id to write with yet";
    return failure;
  }
  const bool is_forgotten = attempts.reply && IsOutcomeForgotten(attempts.reply->decoded);
  if (is_forgotten || (!attempts.has_final_reply && attempts.is_outcome_uncertain)) {
    std::string text = Concat("it is unknown whether the write took effect: ",
                              FailureTextOf(attempts, endpoint_names));
    if (!is_forgotten) text += "; ask for its fate";
    return Unsettled{*result.write_id, std::move(text)};
  }
  if (!attempts.has_final_reply || IsError(attempts.reply->decoded)) {
    return ToFailure(attempts, endpoint_names, "; nothing was written");
  }
  WriteOk ok{CommitIndexOf(attempts.reply->decoded)};
  if (const auto* txn = FinalReplyAs<protocol::TxnOk>(attempts)) {
    for (const protocol::TxnOp& op : txn->ops) {
      ok.operations.push_back({std::string(LabelOf(op.kind).name), Json::FromText(op.key),
                               ToOptionalJson(op.value).value_or(Json::Missing())});
    }
  }
  return ok;
}

ReadResult ToReadResult(CallResult&& result, const EndpointNames& endpoint_names) {
  AttemptsResult& attempts = result.attempts;
  ReadOk ok;
  const auto* const error = FinalReplyAs<protocol::Error>(attempts);
  if (auto* read = FinalReplyAs<protocol::ReadOk>(attempts)) {
    ok.value = Json::FromText(std::move(read->value));
    ok.meta = ToPublicMeta(read->meta);
  } else if (auto* ryw_read = FinalReplyAs<protocol::RywReadOk>(attempts)) {
    ok.value = Json::FromText(std::move(ryw_read->value));
    ok.served_by = ServingNodeOf(ryw_read->served);
    ok.meta = ToPublicMeta(ryw_read->meta);
  } else if (error != nullptr && error->code == protocol::ErrorCode::kKeyMissing) {
    if (error->served) ok.served_by = ServingNodeOf(*error->served);
    if (error->mod_index) ok.meta = Meta{};
  } else {
    return ToFailure(attempts, endpoint_names, "");
  }
  if (!attempts.reply->line.empty()) {
    const json::Json body = attempts.reply->ParseBody();
    if (const json::Json* explanation = body.Find("explain")) {
      ok.explanation = explanation->Canonical();
    }
  }
  return ok;
}

ScanResult ToScanResult(const CallResult& result, const EndpointNames& endpoint_names) {
  const auto* const reply = FinalReplyAs<protocol::ScanOk>(result.attempts);
  if (reply == nullptr) return ToFailure(result.attempts, endpoint_names, "");
  ScanOk ok{{},
            ToOptionalJson(reply->page.next_key),
            reply->since.index,
            ToText(reply->since),
            ServingNodeOf(reply->served)};
  ok.items.reserve(reply->page.items.size());
  for (const protocol::PageItem& item : reply->page.items) {
    ok.items.push_back(
        {Json::FromText(item.key), ToOptionalJson(item.value), ToPublicMeta(item.meta)});
  }
  return ok;
}

BatchReadResult ToBatchReadResult(const CallResult& result, const EndpointNames& endpoint_names) {
  if (!result.request_error.empty()) return Failure{Failure::Kind::kInvalid, result.request_error};
  ScanResult scan_result = ToScanResult(result, endpoint_names);
  if (auto* failure = std::get_if<Failure>(&scan_result)) return std::move(*failure);
  auto& ok = std::get<ScanOk>(scan_result);
  return BatchReadOk{std::move(ok.items), ok.index, std::move(ok.since), std::move(ok.served_by)};
}

CountPageResult ToCountPageResult(const CallResult& result, const EndpointNames& endpoint_names) {
  const auto* const reply = FinalReplyAs<protocol::ScanOk>(result.attempts);
  if (reply == nullptr) return ToFailure(result.attempts, endpoint_names, "");
  return CountPage{reply->page.count, ToOptionalJson(reply->page.next_key), reply->since.index};
}

ChangesResult ToChangesResult(const CallResult& result, const EndpointNames& endpoint_names) {
  if (!result.request_error.empty()) return Failure{Failure::Kind::kInvalid, result.request_error};
  const auto* const reply = FinalReplyAs<protocol::ChangesOk>(result.attempts);
  if (reply == nullptr) return ToFailure(result.attempts, endpoint_names, "");
  ChangesOk ok{{}, ToText(reply->page.since), reply->page.complete, ServingNodeOf(reply->served)};
  ok.changes.reserve(reply->page.changes.size());
  for (const protocol::Change& change : reply->page.changes) {
    ok.changes.push_back({change.index, ToPublicChangeKind(change.kind), Json::FromText(change.key),
                          ToOptionalJson(change.value)});
  }
  return ok;
}

FateResult ToFateResult(const CallResult& result, const EndpointNames& endpoint_names) {
  const AttemptsResult& attempts = result.attempts;
  if (const auto* ok = FinalReplyAs<protocol::FateOk>(attempts)) {
    return FateOk{ToFateOutcome(ok->fate.kind), ok->fate.commit_index};
  }
  Failure failure = ToFailure(attempts, endpoint_names, "; ask again");
  // The request may still cancel the write.
  failure.may_still_happen = attempts.is_outcome_uncertain;
  return failure;
}

MembersResult ToMembersResult(const CallResult& result, const EndpointNames& endpoint_names) {
  const auto* const reply = FinalReplyAs<protocol::MembersOk>(result.attempts);
  if (reply == nullptr) return ToFailure(result.attempts, endpoint_names, "");
  MembersOk ok{{}, reply->leader, reply->changed_at.value(), reply->is_changing};
  for (const protocol::MemberState& member : reply->members) {
    ok.members.push_back({member.node, ToPublicRole(member.role), ToPublicRole(member.target_role),
                          member.peer_address, member.client_address});
  }
  return ok;
}

TransferResult ToTransferResult(const CallResult& result, const EndpointNames& endpoint_names) {
  const AttemptsResult& attempts = result.attempts;
  if (const auto* ok = FinalReplyAs<protocol::TransferOk>(attempts)) return TransferOk{ok->leader};
  Failure failure = ToFailure(attempts, endpoint_names, "");
  failure.may_still_happen = attempts.is_outcome_uncertain;
  if (attempts.is_outcome_uncertain) failure.text += "; the leadership may still be handed over";
  return failure;
}

}  // namespace tidemark::client
