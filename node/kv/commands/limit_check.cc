#include "node/kv/commands/limit_check.h"

#include <variant>

#include "common/base/overloaded.h"

namespace tidemark::kv {

using protocol::Cas;
using protocol::ChangeMember;
using protocol::Delete;
using protocol::Fate;
using protocol::OpenClient;
using protocol::OpenWriter;
using protocol::Operation;
using protocol::SetLimit;
using protocol::Tick;
using protocol::TooLarge;
using protocol::Txn;
using protocol::TxnOp;
using protocol::Write;

namespace {

constexpr uint64_t kBrackets = 2;  // the "[" and "]" of the list that an append creates

// Checks `txn` against the size limits in the best case: all results are empty, and each append
// creates a one-element list.
std::optional<TooLarge> BeyondInTxn(const Txn& txn, const Limits& limits) {
  uint64_t answer_bytes = 0;
  for (const TxnOp& op : txn.ops) {
    const bool has_result = protocol::HasResult(op.kind);
    answer_bytes += AnswerBytesOf(op.key.size(), has_result ? 0 : op.value.size());
    if (has_result || op.kind == TxnOp::Kind::kIfIndex) continue;
    const uint64_t brackets = op.kind == TxnOp::Kind::kAppend ? kBrackets : 0;
    const auto beyond = BeyondToPut(op.key, op.value.size() + brackets, limits);
    if (beyond) return beyond;
  }
  if (answer_bytes > limits.answer) return TooLarge{Limit::kAnswer, limits.answer};
  return std::nullopt;
}

}  // namespace

std::optional<TooLarge> BeyondToPut(std::string_view key, uint64_t value_bytes,
                                    const Limits& limits) {
  if (key.size() > limits.key) return TooLarge{Limit::kKey, limits.key};
  if (value_bytes > limits.value) return TooLarge{Limit::kValue, limits.value};
  return std::nullopt;
}

int64_t GrowthOf(std::string_view key, std::optional<uint64_t> before, uint64_t after) {
  if (!before) return static_cast<int64_t>(kDataBytesPerKey + key.size() + after);
  return static_cast<int64_t>(after) - static_cast<int64_t>(*before);
}

std::optional<TooLarge> BeyondByItself(const Operation& operation, const Limits& limits) {
  using Beyond = std::optional<TooLarge>;
  return std::visit(
      Overloaded{
          [&](const Write& write) { return BeyondToPut(write.key, write.value.size(), limits); },
          [&](const Cas& cas) { return BeyondToPut(cas.key, cas.to.size(), limits); },
          [&](const Txn& txn) { return BeyondInTxn(txn, limits); },
          [](const Delete&) { return Beyond(); },
          [](const OpenWriter&) { return Beyond(); },
          [](const OpenClient&) { return Beyond(); },
          [](const Fate&) { return Beyond(); },
          [](const ChangeMember&) { return Beyond(); },
          [](const Tick&) { return Beyond(); },
          [](const SetLimit&) { return Beyond(); },
          [](const protocol::LimitKeptReads&) { return Beyond(); },
      },
      operation);
}

}  // namespace tidemark::kv
