#include "client/results.h"

#include <algorithm>
#include <string>
#include <string_view>
#include <utility>

#include "client/reply.h"
#include "common/base/assert.h"
#include "common/base/concat.h"

namespace tidemark::client {
namespace {

Json FromWire(const wire::Json& value) { return Json::FromText(value.Canonical()); }

Failure::Kind KindOf(const wire::Json& error) {
  if (IsVerdict(error)) return Failure::Kind::kHistoryLost;
  switch (CodeOf(error)) {
    case 10:
      return Failure::Kind::kAccessDenied;
    case 12:
      return Failure::Kind::kInvalid;
    case 14:
      return Failure::Kind::kCancelled;
    case 20:
      return Failure::Kind::kNoSuchKey;
    case 22:
      return StringOf(error, "reason") == "too_large" ? Failure::Kind::kInvalid
                                                      : Failure::Kind::kConditionFailed;
    default:  // 11, 13, and what only later releases know
      return Failure::Kind::kUnavailable;
  }
}

// What the reply says, or why there is none; and which endpoints failed before.
std::string TextOf(const AttemptsResult& result, const EndpointWords& words) {
  if (!result.reply) return DescribeProblems(result, words);
  const std::string problems = SummarizeProblems(result, words);
  const std::string text = StringOf(result.reply->body, "text");
  return problems.empty() ? text : Concat(text, " (", problems, ")");
}

Failure ToFailure(const AttemptsResult& result, const EndpointWords& words,
                  std::string_view without_reply) {
  if (result.reply) return {KindOf(result.reply->body), TextOf(result, words)};
  const bool denied =
      std::any_of(result.problems.begin(), result.problems.end(),
                  [](const Problem& one) { return one.kind == Problem::Kind::kDenied; });
  return {denied ? Failure::Kind::kAccessDenied : Failure::Kind::kUnavailable,
          Concat(TextOf(result, words), without_reply)};
}

std::vector<Operation> OperationsOf(const wire::Json& body) {
  std::vector<Operation> operations;
  const wire::Json* txn = body.Find("txn");
  if (txn == nullptr || !txn->is_array()) return operations;
  for (const wire::Json& one : txn->items()) {
    if (!one.is_array() || one.items().size() != 3 || !one.items()[0].is_string()) continue;
    operations.push_back(
        {one.items()[0].string_value(), FromWire(one.items()[1]), FromWire(one.items()[2])});
  }
  return operations;
}

FateOk::Outcome OutcomeOf(const wire::Json& body) {
  const std::string outcome = StringOf(body, "outcome");
  if (outcome == "committed") return FateOk::Outcome::kCommitted;
  if (outcome == "refused") return FateOk::Outcome::kRefused;
  if (outcome == "cancelled") return FateOk::Outcome::kCancelled;
  return FateOk::Outcome::kUnknown;
}

// Returns nullopt for "none", and if the member is missing.
std::optional<Role> RoleOf(const std::string& word) {
  if (word == "voter") return Role::kVoter;
  if (word == "learner") return Role::kLearner;
  return std::nullopt;
}

Member ToMember(const wire::Json& one) {
  const std::optional<Role> role = RoleOf(StringOf(one, "role"));
  const bool changes = one.Find("wanted") != nullptr;
  return {StringOf(one, "node"), role, changes ? RoleOf(StringOf(one, "wanted")) : role,
          StringOf(one, "peer"), StringOf(one, "client")};
}

bool IsAnswered(const AttemptsResult& attempts) {
  TM_ASSERT(!attempts.decided || attempts.reply);
  return attempts.decided && !IsError(attempts.reply->body);
}

}  // namespace

WriteResult ToWriteResult(const CallResult& result, const EndpointWords& words) {
  const AttemptsResult& attempts = result.attempts;
  TM_ASSERT(!attempts.decided || attempts.reply);
  if (result.judging) return ToFailure(attempts, words, "; nothing was written");
  if (!result.write) {
    Failure failure = ToFailure(attempts, words, "");
    failure.text += "; nothing was written, because the client has no id to write with yet";
    return failure;
  }
  const bool forgotten = attempts.reply && IsForgotten(attempts.reply->body);
  if (forgotten || (!attempts.decided && attempts.uncertain)) {
    std::string text =
        Concat("it is unknown whether the write took effect: ", TextOf(attempts, words));
    if (!forgotten) text += "; ask for its fate";
    return Unsettled{*result.write, std::move(text)};
  }
  if (!attempts.decided || IsError(attempts.reply->body)) {
    return ToFailure(attempts, words, "; nothing was written");
  }
  const wire::Json& body = attempts.reply->body;
  return WriteOk{UintOf(body, "commit_index").value_or(0), OperationsOf(body)};
}

ReadResult ToReadResult(const CallResult& result, const EndpointWords& words) {
  const AttemptsResult& attempts = result.attempts;
  TM_ASSERT(!attempts.decided || attempts.reply);
  const bool answered =
      attempts.decided &&
      (!IsError(attempts.reply->body) || KindOf(attempts.reply->body) == Failure::Kind::kNoSuchKey);
  if (!answered) return ToFailure(attempts, words, "");
  const wire::Json& body = attempts.reply->body;
  ReadOk ok;
  if (const wire::Json* value = body.Find("value")) ok.value = FromWire(*value);
  if (const wire::Json* explanation = body.Find("explain"))
    ok.explanation = explanation->Canonical();
  ok.served_by = StringOf(body, "served_by");
  return ok;
}

FateResult ToFateResult(const CallResult& result, const EndpointWords& words) {
  const AttemptsResult& attempts = result.attempts;
  if (!IsAnswered(attempts)) {
    Failure failure = ToFailure(attempts, words, "; ask again");
    failure.may_still_happen = attempts.uncertain;  // and cancel the write
    return failure;
  }
  const wire::Json& body = attempts.reply->body;
  return FateOk{OutcomeOf(body), UintOf(body, "commit_index").value_or(0)};
}

MembersResult ToMembersResult(const CallResult& result, const EndpointWords& words) {
  if (!IsAnswered(result.attempts)) return ToFailure(result.attempts, words, "");
  const wire::Json& body = result.attempts.reply->body;
  MembersOk ok;
  ok.leader = StringOf(body, "leader");
  ok.changed_at = UintOf(body, "changed_at").value_or(0);
  const wire::Json* changing = body.Find("changing");
  ok.changing = changing != nullptr && changing->is_bool() && changing->bool_value();
  const wire::Json* members = body.Find("members");
  if (members == nullptr || !members->is_array()) return ok;
  for (const wire::Json& one : members->items()) ok.members.push_back(ToMember(one));
  return ok;
}

TransferResult ToTransferResult(const CallResult& result, const EndpointWords& words) {
  const AttemptsResult& attempts = result.attempts;
  if (IsAnswered(attempts)) return TransferOk{StringOf(attempts.reply->body, "leader")};
  Failure failure = ToFailure(attempts, words, "");
  failure.may_still_happen = attempts.uncertain;
  if (attempts.uncertain) failure.text += "; the leadership may still be handed over";
  return failure;
}

}  // namespace tidemark::client
