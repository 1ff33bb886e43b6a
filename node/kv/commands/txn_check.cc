#include "node/kv/commands/txn_check.h"

#include <cstdint>
#include <string>
#include <utility>

#include "absl/container/flat_hash_map.h"
#include "absl/strings/string_view.h"
#include "common/base/assert.h"
#include "common/base/parse_number.h"
#include "node/kv/commands/abbreviate.h"
#include "node/kv/commands/limit_check.h"
#include "node/kv/data/item.h"

namespace tidemark::kv {

using protocol::AddRefused;
using protocol::CommandResult;
using protocol::NotAList;
using protocol::TooLarge;
using protocol::Txn;
using protocol::TxnOp;

namespace {

constexpr std::string_view kMissingValue = "null";
constexpr std::string_view kEmptyList = "[]";
constexpr size_t kMaxIntegerBytes = 20;
constexpr size_t kMaxTtlBytes = 12;  // the digits of kMaxTtlMs

using ValueGetter = std::function<std::optional<std::string_view>(std::string_view)>;

// The properties of a stored value that a transaction's checks need.
struct ValueShape {
  bool exists = false;
  bool is_list = false;
  uint64_t bytes = 0;
  std::optional<int64_t> integer;

  bool CanAppend() const { return !exists || is_list; }
  uint64_t BytesRead() const { return exists ? bytes : kMissingValue.size(); }
  // Returns the shape of this list after appending `element`. REQUIRES: CanAppend().
  ValueShape AfterAppending(const std::string& element) const {
    const uint64_t list_bytes = exists ? bytes : kEmptyList.size();
    const uint64_t comma_bytes = list_bytes > kEmptyList.size() ? 1 : 0;
    return {true, true, list_bytes + comma_bytes + element.size()};
  }
};

ValueShape ShapeOf(std::string_view value) {
  return {true, IsList(value), value.size(), ParseInteger(value)};
}

class TxnChecker {
 public:
  TxnChecker(const Limits& limits, const ValueGetter& get_value, int64_t* growth_bytes)
      : limits_(limits), get_value_(get_value), growth_bytes_(growth_bytes) {}

  // Returns the error of `op` if it ran after the operations checked so far, or nullopt if it would
  // succeed.
  std::optional<CommandResult> CheckOp(const TxnOp& op) {
    switch (op.kind) {
      case TxnOp::Kind::kRead:
        return ChargeAnswerBytes(op, CurrentShape(op.key).BytesRead());
      case TxnOp::Kind::kWrite:
      case TxnOp::Kind::kWriteKeepTtl:
        return CheckPut(op, ShapeOf(op.value));
      case TxnOp::Kind::kAppend:
        return CheckAppend(op);
      case TxnOp::Kind::kIfIndex:
        return ChargeAnswerBytes(op, op.value.size());
      case TxnOp::Kind::kAdd:
        return CheckAdd(op);
      case TxnOp::Kind::kDelete:
        return CheckDelete(op);
      case TxnOp::Kind::kSetTtl:
      case TxnOp::Kind::kSetTtlIfNone:
        return ChargeAnswerBytes(op, kMaxTtlBytes);
    }
    TM_ASSERT(false && "there are no other kinds");
    return std::nullopt;
  }

 private:
  ValueShape& CurrentShape(std::string_view key) {
    const auto [it, is_new] = shapes_by_key_.try_emplace(absl::string_view(key.data(), key.size()));
    if (!is_new) return it->second;
    if (const std::optional<std::string_view> value = get_value_(key)) it->second = ShapeOf(*value);
    return it->second;
  }

  // Checks the key's size first, so that an oversized key gets the same error whatever its value.
  std::optional<CommandResult> CheckAppend(const TxnOp& op) {
    if (const auto too_large = CheckPutLimits(op.key, 0, limits_)) return *too_large;
    const ValueShape& current = CurrentShape(op.key);
    return current.CanAppend() ? CheckPut(op, current.AfterAppending(op.value))
                               : CommandResult(NotAList{Abbreviate(op.key)});
  }

  std::optional<CommandResult> CheckAdd(const TxnOp& op) {
    if (const auto too_large = CheckPutLimits(op.key, 0, limits_)) return *too_large;
    const ValueShape& current = CurrentShape(op.key);
    const std::optional<int64_t> addend = ParseInteger(op.value);
    if (!addend || (current.exists && !current.integer)) return AddRefused{Abbreviate(op.key)};
    int64_t sum = 0;
    if (__builtin_add_overflow(current.integer.value_or(0), *addend, &sum)) {
      return AddRefused{Abbreviate(op.key), /*overflows=*/true};
    }
    return CheckPut(op, ShapeOf(std::to_string(sum)));
  }

  std::optional<CommandResult> CheckDelete(const TxnOp& op) {
    const ValueShape old_shape = std::exchange(CurrentShape(op.key), ValueShape());
    if (growth_bytes_ != nullptr && old_shape.exists) {
      *growth_bytes_ -= DataGrowthBytes(op.key, std::nullopt, old_shape.bytes);
    }
    return ChargeAnswerBytes(op, old_shape.bytes);
  }

  std::optional<CommandResult> CheckPut(const TxnOp& op, ValueShape new_shape) {
    if (const auto too_large = CheckPutLimits(op.key, new_shape.bytes, limits_)) return *too_large;
    if (growth_bytes_ != nullptr) {
      const ValueShape& current = CurrentShape(op.key);
      *growth_bytes_ += DataGrowthBytes(
          op.key, current.exists ? std::optional(current.bytes) : std::nullopt, new_shape.bytes);
    }
    shapes_by_key_[absl::string_view(op.key.data(), op.key.size())] = new_shape;
    return ChargeAnswerBytes(op, op.kind == TxnOp::Kind::kAdd ? new_shape.bytes : op.value.size());
  }

  std::optional<CommandResult> ChargeAnswerBytes(const TxnOp& op, uint64_t value_bytes) {
    answer_bytes_ += TxnOpAnswerBytes(op.key.size(), value_bytes);
    if (answer_bytes_ > limits_.answer_bytes) return TooLarge{Limit::kAnswer, limits_.answer_bytes};
    return std::nullopt;
  }

  const Limits& limits_;
  const ValueGetter& get_value_;
  int64_t* const growth_bytes_;
  // The keys that the transaction has used, each with the ValueShape of its value after the
  // operations checked so far.
  absl::flat_hash_map<absl::string_view, ValueShape> shapes_by_key_;
  uint64_t answer_bytes_ = 0;
};

}  // namespace

std::optional<int64_t> ParseInteger(std::string_view json) {
  if (json.size() > kMaxIntegerBytes) return std::nullopt;
  return ParseNumber<int64_t>(json);
}

std::optional<CommandResult> FindTxnError(const Txn& txn, const Limits& limits,
                                          const ValueGetter& get_value, int64_t* growth_bytes) {
  TxnChecker checker(limits, get_value, growth_bytes);
  for (const TxnOp& op : txn.ops) {
    if (std::optional<CommandResult> error = checker.CheckOp(op)) return error;
  }
  return std::nullopt;
}

}  // namespace tidemark::kv
