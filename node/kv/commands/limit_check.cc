#include "node/kv/commands/limit_check.h"

#include <variant>

#include "common/base/overloaded.h"

namespace tidemark::kv {

using protocol::Cas;
using protocol::ChangeMember;
using protocol::Delete;
using protocol::Fate;
using protocol::Operation;
using protocol::RegisterClient;
using protocol::RegisterWriter;
using protocol::SetLimit;
using protocol::Tick;
using protocol::TooLarge;
using protocol::Txn;
using protocol::TxnOp;
using protocol::Write;

namespace {

constexpr uint64_t kBracketBytes = 2;  // the "[" and "]" of the list that an append creates

// Checks `txn` against the size limits in the best case: all results are empty, and each append
// creates a one-element list.
std::optional<TooLarge> CheckTxnLimits(const Txn& txn, const Limits& limits) {
  uint64_t answer_bytes = 0;
  for (const TxnOp& op : txn.ops) {
    const bool has_result = protocol::HasResult(op.kind);
    answer_bytes += TxnOpAnswerBytes(op.key.size(), has_result ? 0 : op.value.size());
    if (has_result || op.kind == TxnOp::Kind::kIfIndex) continue;
    const uint64_t bracket_bytes = op.kind == TxnOp::Kind::kAppend ? kBracketBytes : 0;
    const auto too_large = CheckPutLimits(op.key, op.value.size() + bracket_bytes, limits);
    if (too_large) return too_large;
  }
  if (answer_bytes > limits.answer_bytes) return TooLarge{Limit::kAnswer, limits.answer_bytes};
  return std::nullopt;
}

}  // namespace

std::optional<TooLarge> CheckPutLimits(std::string_view key, uint64_t value_bytes,
                                       const Limits& limits) {
  if (key.size() > limits.key_bytes) return TooLarge{Limit::kKey, limits.key_bytes};
  if (value_bytes > limits.value_bytes) return TooLarge{Limit::kValue, limits.value_bytes};
  return std::nullopt;
}

int64_t DataGrowthBytes(std::string_view key, std::optional<uint64_t> old_bytes,
                        uint64_t new_bytes) {
  if (!old_bytes) return static_cast<int64_t>(kKeyOverheadBytes + key.size() + new_bytes);
  return static_cast<int64_t>(new_bytes) - static_cast<int64_t>(*old_bytes);
}

std::optional<TooLarge> CheckOperationLimits(const Operation& operation, const Limits& limits) {
  using Violation = std::optional<TooLarge>;
  return std::visit(
      Overloaded{
          [&](const Write& write) { return CheckPutLimits(write.key, write.value.size(), limits); },
          [&](const Cas& cas) { return CheckPutLimits(cas.key, cas.to.size(), limits); },
          [&](const Txn& txn) { return CheckTxnLimits(txn, limits); },
          [](const Delete&) { return Violation(); },
          [](const RegisterWriter&) { return Violation(); },
          [](const RegisterClient&) { return Violation(); },
          [](const Fate&) { return Violation(); },
          [](const ChangeMember&) { return Violation(); },
          [](const Tick&) { return Violation(); },
          [](const SetLimit&) { return Violation(); },
          [](const protocol::LimitKeptReads&) { return Violation(); },
      },
      operation);
}

}  // namespace tidemark::kv
