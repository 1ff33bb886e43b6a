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
WriteCertainty RefusedOrDecided(bool is_node_specific) {
  return is_node_specific ? WriteCertainty::kRefused : WriteCertainty::kDecided;
}

}  // namespace

std::optional<json::Json> ParseMessageBody(std::string_view line) {
  absl::StatusOr<json::Json> message = json::ParseJson(line, json::kNestedLimits);
  if (!message.ok() || !message->is_object()) return std::nullopt;
  for (auto& [name, value] : message->mutable_members()) {
    if (name == "body") return std::move(value);
  }
  return std::nullopt;
}

std::optional<uint64_t> UintField(const json::Json& body, std::string_view field) {
  const json::Json* value = body.Find(field);
  return value != nullptr && value->is_number() ? value->AsUint64() : std::nullopt;
}

std::string StringField(const json::Json& body, std::string_view field) {
  const json::Json* value = body.Find(field);
  return value != nullptr && value->is_string() ? value->string_value() : "";
}

const protocol::Error* FindError(const protocol::Reply& reply) {
  return std::get_if<protocol::Error>(&reply.body);
}

std::string ErrorTextOf(const protocol::Reply& reply) {
  return IsError(reply) ? FindError(reply)->text : "";
}

uint64_t CommitIndexOf(const protocol::Reply& reply) {
  const auto commit_index_of = [](const auto& ok) -> uint64_t {
    if constexpr (requires { ok.commit_index; }) return ok.commit_index.value();
    return 0;
  };
  return std::visit(
      Overloaded{[](const protocol::FateOk& ok) { return ok.fate.commit_index; },
                 [](const protocol::StatusOk&) { return uint64_t{0}; }, commit_index_of},
      reply.body);
}

const protocol::ServedByNode* FindServingNode(const protocol::Reply& reply) {
  if (const auto* const ok = std::get_if<protocol::RywReadOk>(&reply.body)) return &ok->served;
  if (const auto* const ok = std::get_if<protocol::ScanOk>(&reply.body)) return &ok->served;
  const protocol::Error* const error = FindError(reply);
  return error != nullptr && error->served ? &*error->served : nullptr;
}

std::optional<protocol::Staleness> StalenessOf(const protocol::Reply& reply) {
  return std::visit(
      [](const auto& body) -> std::optional<protocol::Staleness> {
        if constexpr (requires { body.bounds.stale; }) return body.bounds.stale;
        return std::nullopt;
      },
      reply.body);
}

bool IsTokenRejection(const protocol::Reply& reply) {
  const protocol::Error* const error = FindError(reply);
  if (error == nullptr || error->code != ErrorCode::kPreconditionFailed) return false;
  return error->reason == Reason::kTokenOtherCluster ||
         error->reason == Reason::kTokenLostHistory || error->reason == Reason::kTokenFromFuture;
}

bool WasEvaluated(const protocol::Reply& reply) {
  const protocol::Error* const error = FindError(reply);
  if (error == nullptr || error->code == ErrorCode::kKeyMissing) return true;
  return error->code == ErrorCode::kPreconditionFailed && !IsTokenRejection(reply);
}

WriteCertainty CertaintyOf(const protocol::Reply& reply) {
  const protocol::Error* const error = FindError(reply);
  if (error == nullptr) return WriteCertainty::kDecided;
  switch (error->code) {
    case ErrorCode::kNotSupported:
      return WriteCertainty::kRefused;
    case ErrorCode::kUnavailable:
      return WriteCertainty::kNoEffect;
    case ErrorCode::kMalformed:
      return RefusedOrDecided(error->reason != Reason::kSeqReused);
    case ErrorCode::kIndefinite:
      return IsOutcomeForgotten(reply) ? WriteCertainty::kDecided : WriteCertainty::kUnknown;
    case ErrorCode::kAborted:
    case ErrorCode::kKeyMissing:
      return WriteCertainty::kDecided;
    case ErrorCode::kPreconditionFailed:
      return RefusedOrDecided(error->reason == Reason::kNoQuorum ||
                              error->reason == Reason::kTokenOtherCluster);
  }
  return WriteCertainty::kUnknown;  // an error code from a later release
}

bool IsDataMissingOnNode(const protocol::Reply& reply) {
  const protocol::Error* const error = FindError(reply);
  return error != nullptr &&
         (error->reason == Reason::kCompacted || error->reason == Reason::kBehind);
}

bool IsNodeFailure(const protocol::Reply& reply) {
  const WriteCertainty certainty = CertaintyOf(reply);
  return (certainty == WriteCertainty::kNoEffect || certainty == WriteCertainty::kUnknown) &&
         !IsDataMissingOnNode(reply);
}

bool IsOutcomeForgotten(const protocol::Reply& reply) {
  const protocol::Error* const error = FindError(reply);
  return error != nullptr && error->code == ErrorCode::kIndefinite &&
         error->reason == Reason::kOutcomeForgotten;
}

}  // namespace tidemark::client
