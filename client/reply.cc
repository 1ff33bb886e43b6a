#include "client/reply.h"

#include <utility>
#include <variant>

#include "common/base/overloaded.h"
#include "common/json/nested_limits.h"

namespace tidemark::client {
namespace {

using protocol::ErrorCode;
using protocol::Reason;

// Returns kRefused for an error that depends on one node's view (its access rules, its release, or
// the voters it reaches). Otherwise returns kDecided, because the log is the same at all nodes.
Certainty DecidedUnless(bool is_of_one_node) {
  return is_of_one_node ? Certainty::kRefused : Certainty::kDecided;
}

}  // namespace

std::optional<json::Json> BodyOfMessage(std::string_view line) {
  absl::StatusOr<json::Json> message = json::ParseJson(line, json::kNestedLimits);
  if (!message.ok() || !message->is_object()) return std::nullopt;
  for (auto& [name, value] : message->mutable_members()) {
    if (name == "body") return std::move(value);
  }
  return std::nullopt;
}

std::optional<uint64_t> UintOf(const json::Json& body, std::string_view member) {
  const json::Json* value = body.Find(member);
  return value != nullptr && value->is_number() ? value->AsUint64() : std::nullopt;
}

std::string StringOf(const json::Json& body, std::string_view member) {
  const json::Json* value = body.Find(member);
  return value != nullptr && value->is_string() ? value->string_value() : "";
}

const protocol::Error* ErrorIn(const protocol::Reply& reply) {
  return std::get_if<protocol::Error>(&reply.body);
}

std::string ErrorTextIn(const protocol::Reply& reply) {
  return IsError(reply) ? ErrorIn(reply)->text : "";
}

uint64_t CommitIndexIn(const protocol::Reply& reply) {
  const auto of_write = [](const auto& ok) -> uint64_t {
    if constexpr (requires { ok.commit_index; }) return ok.commit_index.value();
    return 0;
  };
  return std::visit(Overloaded{[](const protocol::FateOk& ok) { return ok.fate.commit_index; },
                               [](const protocol::StatusOk&) { return uint64_t{0}; }, of_write},
                    reply.body);
}

std::optional<protocol::Staleness> StalenessIn(const protocol::Reply& reply) {
  return std::visit(
      [](const auto& body) -> std::optional<protocol::Staleness> {
        if constexpr (requires { body.bounds.stale; }) return body.bounds.stale;
        return std::nullopt;
      },
      reply.body);
}

bool IsVerdict(const protocol::Reply& reply) {
  const protocol::Error* const error = ErrorIn(reply);
  if (error == nullptr || error->code != ErrorCode::kPreconditionFailed) return false;
  return error->reason == Reason::kTokenOtherCluster ||
         error->reason == Reason::kTokenLostHistory || error->reason == Reason::kTokenFromFuture;
}

bool HasSeenTheState(const protocol::Reply& reply) {
  const protocol::Error* const error = ErrorIn(reply);
  if (error == nullptr || error->code == ErrorCode::kKeyMissing) return true;
  return error->code == ErrorCode::kPreconditionFailed && !IsVerdict(reply);
}

Certainty CertaintyOf(const protocol::Reply& reply) {
  const protocol::Error* const error = ErrorIn(reply);
  if (error == nullptr) return Certainty::kDecided;
  switch (error->code) {
    case ErrorCode::kNotSupported:
      return Certainty::kRefused;
    case ErrorCode::kUnavailable:
      return Certainty::kNoEffect;
    case ErrorCode::kMalformed:
      return DecidedUnless(error->reason != Reason::kSeqReused);
    case ErrorCode::kIndefinite:
      return IsForgotten(reply) ? Certainty::kDecided : Certainty::kUnknown;
    case ErrorCode::kAborted:
    case ErrorCode::kKeyMissing:
      return Certainty::kDecided;
    case ErrorCode::kPreconditionFailed:
      return DecidedUnless(error->reason == Reason::kNoQuorum ||
                           error->reason == Reason::kTokenOtherCluster);
  }
  return Certainty::kUnknown;  // an error code from a later release
}

bool IsLackOfOneNode(const protocol::Reply& reply) {
  const protocol::Error* const error = ErrorIn(reply);
  return error != nullptr &&
         (error->reason == Reason::kCompacted || error->reason == Reason::kBehind);
}

bool IsFailureOfNode(const protocol::Reply& reply) {
  const Certainty certainty = CertaintyOf(reply);
  return (certainty == Certainty::kNoEffect || certainty == Certainty::kUnknown) &&
         !IsLackOfOneNode(reply);
}

bool IsForgotten(const protocol::Reply& reply) {
  const protocol::Error* const error = ErrorIn(reply);
  return error != nullptr && error->code == ErrorCode::kIndefinite &&
         error->reason == Reason::kOutcomeForgotten;
}

}  // namespace tidemark::client
