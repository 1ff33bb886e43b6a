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

Failure::Kind KindOf(const protocol::Reply& reply) {
  using Code = protocol::ErrorCode;
  const protocol::Error* const error = ErrorIn(reply);
  // Not an error, but a reply of an unexpected type.
  if (error == nullptr) return Failure::Kind::kUnavailable;
  if (IsVerdict(reply)) return Failure::Kind::kHistoryLost;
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
std::string TextOf(const AttemptsResult& result, const EndpointWords& words) {
  if (!result.reply) return DescribeProblems(result, words);
  const std::string problems = SummarizeProblems(result, words);
  const std::string text = ErrorTextIn(result.reply->typed);
  return problems.empty() ? text : Concat(text, " (", problems, ")");
}

std::optional<Json> JsonOrNone(const std::string& text) {
  return text.empty() ? std::nullopt : std::optional(Json::FromText(text));
}

Failure ToFailure(const AttemptsResult& result, const EndpointWords& words,
                  std::string_view without_reply) {
  if (result.reply) {
    Failure failure{KindOf(result.reply->typed), TextOf(result, words)};
    if (const protocol::Error* const error = ErrorIn(result.reply->typed)) {
      if (error->reason) failure.reason = protocol::EnumName(*error->reason);
      failure.key = JsonOrNone(error->key);
      failure.mod_index = error->mod_index;
    }
    return failure;
  }
  const bool denied =
      std::any_of(result.problems.begin(), result.problems.end(),
                  [](const Problem& one) { return one.kind == Problem::Kind::kDenied; });
  return {denied ? Failure::Kind::kAccessDenied : Failure::Kind::kUnavailable,
          Concat(TextOf(result, words), without_reply)};
}

FateOk::Outcome OutcomeOf(protocol::Fated::Kind kind) {
  switch (kind) {
    case protocol::Fated::Kind::kCommitted:
      return FateOk::Outcome::kCommitted;
    case protocol::Fated::Kind::kRefused:
      return FateOk::Outcome::kRefused;
    case protocol::Fated::Kind::kCancelled:
      return FateOk::Outcome::kCancelled;
    case protocol::Fated::Kind::kUnknown:
      break;
  }
  return FateOk::Outcome::kUnknown;
}

std::optional<Role> RoleOf(std::optional<MemberRole> role) {
  if (!role) return std::nullopt;
  return role == MemberRole::kVoter ? Role::kVoter : Role::kLearner;
}

std::string ServerOf(const protocol::Served& served) {
  return std::visit([](const auto& by) { return by.served_by; }, served);
}

std::optional<Meta> MetaOf(const std::optional<protocol::KeyMeta>& reported) {
  if (!reported) return std::nullopt;
  Meta meta{reported->mod_index, std::nullopt};
  if (reported->ttl_ms) meta.ttl = std::chrono::milliseconds(*reported->ttl_ms);
  return meta;
}

Change::Kind HappeningOf(protocol::Change::Kind kind) {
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
const Body* Answer(const AttemptsResult& attempts) {
  TM_ASSERT(!attempts.decided || attempts.reply);
  return attempts.decided ? std::get_if<Body>(&attempts.reply->typed.body) : nullptr;
}

}  // namespace

WriteResult ToWriteResult(const CallResult& result, const EndpointWords& words) {
  const AttemptsResult& attempts = result.attempts;
  TM_ASSERT(!attempts.decided || attempts.reply);
  if (!result.problem.empty()) return Failure{Failure::Kind::kInvalid, result.problem};
  if (result.validation) return ToFailure(attempts, words, "; nothing was written");
  if (!result.write) {
    Failure failure = ToFailure(attempts, words, "");
    failure.text += "; nothing was written, because the client has no id to write with yet";
    return failure;
  }
  const bool forgotten = attempts.reply && IsForgotten(attempts.reply->typed);
  if (forgotten || (!attempts.decided && attempts.uncertain)) {
    std::string text =
        Concat("it is unknown whether the write took effect: ", TextOf(attempts, words));
    if (!forgotten) text += "; ask for its fate";
    return Unsettled{*result.write, std::move(text)};
  }
  if (!attempts.decided || IsError(attempts.reply->typed)) {
    return ToFailure(attempts, words, "; nothing was written");
  }
  WriteOk ok{CommitIndexIn(attempts.reply->typed)};
  if (const auto* txn = Answer<protocol::TxnOk>(attempts)) {
    for (const protocol::TxnOp& op : txn->ops) {
      ok.operations.push_back({std::string(LabelOf(op.kind).name), Json::FromText(op.key),
                               JsonOrNone(op.value).value_or(Json::Missing())});
    }
  }
  return ok;
}

ReadResult ToReadResult(const CallResult& result, const EndpointWords& words) {
  const AttemptsResult& attempts = result.attempts;
  ReadOk ok;
  const auto* const error = Answer<protocol::Error>(attempts);
  if (const auto* read = Answer<protocol::ReadOk>(attempts)) {
    ok.value = Json::FromText(read->value);
    ok.meta = MetaOf(read->meta);
  } else if (const auto* ryw = Answer<protocol::RywReadOk>(attempts)) {
    ok.value = Json::FromText(ryw->value);
    ok.served_by = ServerOf(ryw->served);
    ok.meta = MetaOf(ryw->meta);
  } else if (error != nullptr && error->code == protocol::ErrorCode::kKeyMissing) {
    if (error->served) ok.served_by = ServerOf(*error->served);
    if (error->mod_index) ok.meta = Meta{};
  } else {
    return ToFailure(attempts, words, "");
  }
  if (const json::Json* why = attempts.reply->body.Find("explain")) {
    ok.explanation = why->Canonical();
  }
  return ok;
}

ScanResult ToScanResult(const CallResult& result, const EndpointWords& words) {
  const auto* const reported = Answer<protocol::ScanOk>(result.attempts);
  if (reported == nullptr) return ToFailure(result.attempts, words, "");
  ScanOk ok{{},
            JsonOrNone(reported->page.next),
            reported->since.index,
            ToText(reported->since),
            ServerOf(reported->served)};
  ok.items.reserve(reported->page.items.size());
  for (const protocol::PageItem& item : reported->page.items) {
    ok.items.push_back({Json::FromText(item.key), JsonOrNone(item.value), MetaOf(item.meta)});
  }
  return ok;
}

BatchReadResult ToBatchReadResult(const CallResult& result, const EndpointWords& words) {
  if (!result.problem.empty()) return Failure{Failure::Kind::kInvalid, result.problem};
  ScanResult scanned = ToScanResult(result, words);
  if (auto* failure = std::get_if<Failure>(&scanned)) return std::move(*failure);
  auto& ok = std::get<ScanOk>(scanned);
  return BatchReadOk{std::move(ok.items), ok.index, std::move(ok.since), std::move(ok.served_by)};
}

CountedResult ToCountedResult(const CallResult& result, const EndpointWords& words) {
  const auto* const reported = Answer<protocol::ScanOk>(result.attempts);
  if (reported == nullptr) return ToFailure(result.attempts, words, "");
  return Counted{reported->page.count, JsonOrNone(reported->page.next), reported->since.index};
}

ChangesResult ToChangesResult(const CallResult& result, const EndpointWords& words) {
  if (!result.problem.empty()) return Failure{Failure::Kind::kInvalid, result.problem};
  const auto* const reported = Answer<protocol::ChangesOk>(result.attempts);
  if (reported == nullptr) return ToFailure(result.attempts, words, "");
  ChangesOk ok{
      {}, ToText(reported->page.since), reported->page.complete, ServerOf(reported->served)};
  ok.changes.reserve(reported->page.changes.size());
  for (const protocol::Change& change : reported->page.changes) {
    ok.changes.push_back({change.index, HappeningOf(change.kind), Json::FromText(change.key),
                          JsonOrNone(change.value)});
  }
  return ok;
}

FateResult ToFateResult(const CallResult& result, const EndpointWords& words) {
  const AttemptsResult& attempts = result.attempts;
  if (const auto* ok = Answer<protocol::FateOk>(attempts)) {
    return FateOk{OutcomeOf(ok->fate.kind), ok->fate.commit_index};
  }
  Failure failure = ToFailure(attempts, words, "; ask again");
  failure.may_still_happen = attempts.uncertain;  // the request may still cancel the write
  return failure;
}

MembersResult ToMembersResult(const CallResult& result, const EndpointWords& words) {
  const auto* const reported = Answer<protocol::MembersOk>(result.attempts);
  if (reported == nullptr) return ToFailure(result.attempts, words, "");
  MembersOk ok{{}, reported->leader, reported->changed_at.value(), reported->changing};
  for (const protocol::MemberState& one : reported->members) {
    ok.members.push_back(
        {one.node, RoleOf(one.role), RoleOf(one.wanted), one.peer_address, one.client_address});
  }
  return ok;
}

TransferResult ToTransferResult(const CallResult& result, const EndpointWords& words) {
  const AttemptsResult& attempts = result.attempts;
  if (const auto* ok = Answer<protocol::TransferOk>(attempts)) return TransferOk{ok->leader};
  Failure failure = ToFailure(attempts, words, "");
  failure.may_still_happen = attempts.uncertain;
  if (attempts.uncertain) failure.text += "; the leadership may still be handed over";
  return failure;
}

}  // namespace tidemark::client
