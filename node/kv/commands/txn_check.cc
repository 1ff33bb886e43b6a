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
using protocol::NotAList;
using protocol::Result;
using protocol::TooLarge;
using protocol::Txn;
using protocol::TxnOp;

namespace {

constexpr std::string_view kMissing = "null";
constexpr std::string_view kEmptyList = "[]";
constexpr size_t kMaxIntegerBytes = 20;
constexpr size_t kMaxTtlBytes = 12;  // the digits of kMaxTtlMs

using Get = std::function<std::optional<std::string_view>(std::string_view)>;

// The properties of a stored value that a transaction's checks need.
struct Shape {
  bool exists = false;
  bool is_list = false;
  uint64_t bytes = 0;
  std::optional<int64_t> integer;

  bool TakesAppend() const { return !exists || is_list; }
  uint64_t BytesRead() const { return exists ? bytes : kMissing.size(); }
  // Returns the shape of this list after appending `element`. REQUIRES: TakesAppend().
  Shape With(const std::string& element) const {
    const uint64_t before = exists ? bytes : kEmptyList.size();
    const uint64_t comma = before > kEmptyList.size() ? 1 : 0;
    return {true, true, before + comma + element.size()};
  }
};

Shape ShapeOf(std::string_view text) { return {true, IsList(text), text.size(), IntegerIn(text)}; }

class Checker {
 public:
  Checker(const Limits& limits, const Get& get, int64_t* growth)
      : limits_(limits), get_(get), growth_(growth) {}

  // Returns the error of `op` if it ran after the operations checked so far, or nullopt if it would
  // succeed.
  std::optional<Result> Check(const TxnOp& op) {
    switch (op.kind) {
      case TxnOp::Kind::kRead:
        return Count(op, At(op.key).BytesRead());
      case TxnOp::Kind::kWrite:
      case TxnOp::Kind::kWriteKeepTtl:
        return Put(op, ShapeOf(op.value));
      case TxnOp::Kind::kAppend:
        return Append(op);
      case TxnOp::Kind::kIfIndex:
        return Count(op, op.value.size());
      case TxnOp::Kind::kAdd:
        return Add(op);
      case TxnOp::Kind::kDelete:
        return Delete(op);
      case TxnOp::Kind::kSetTtl:
      case TxnOp::Kind::kSetTtlIfNone:
        return Count(op, kMaxTtlBytes);
    }
    TM_ASSERT(false && "there are no other kinds");
    return std::nullopt;
  }

 private:
  Shape& At(std::string_view key) {
    const auto [it, is_new] = shapes_.try_emplace(absl::string_view(key.data(), key.size()));
    if (!is_new) return it->second;
    if (const std::optional<std::string_view> text = get_(key)) it->second = ShapeOf(*text);
    return it->second;
  }

  // Checks the key's size first, so that an oversized key gets the same error whatever its value.
  std::optional<Result> Append(const TxnOp& op) {
    if (const auto beyond = BeyondToPut(op.key, 0, limits_)) return *beyond;
    const Shape& before = At(op.key);
    return before.TakesAppend() ? Put(op, before.With(op.value)) : Result(NotAList{Quote(op.key)});
  }

  std::optional<Result> Add(const TxnOp& op) {
    if (const auto beyond = BeyondToPut(op.key, 0, limits_)) return *beyond;
    const Shape& before = At(op.key);
    const std::optional<int64_t> added = IntegerIn(op.value);
    if (!added || (before.exists && !before.integer)) return AddRefused{Quote(op.key)};
    int64_t sum = 0;
    if (__builtin_add_overflow(before.integer.value_or(0), *added, &sum)) {
      return AddRefused{Quote(op.key), /*overflows=*/true};
    }
    return Put(op, ShapeOf(std::to_string(sum)));
  }

  std::optional<Result> Delete(const TxnOp& op) {
    const Shape before = std::exchange(At(op.key), Shape());
    if (growth_ != nullptr && before.exists)
      *growth_ -= GrowthOf(op.key, std::nullopt, before.bytes);
    return Count(op, before.bytes);
  }

  std::optional<Result> Put(const TxnOp& op, Shape shape) {
    if (const auto beyond = BeyondToPut(op.key, shape.bytes, limits_)) return *beyond;
    if (growth_ != nullptr) {
      const Shape& now = At(op.key);
      *growth_ +=
          GrowthOf(op.key, now.exists ? std::optional(now.bytes) : std::nullopt, shape.bytes);
    }
    shapes_[absl::string_view(op.key.data(), op.key.size())] = shape;
    return Count(op, op.kind == TxnOp::Kind::kAdd ? shape.bytes : op.value.size());
  }

  std::optional<Result> Count(const TxnOp& op, uint64_t value_bytes) {
    answer_bytes_ += AnswerBytesOf(op.key.size(), value_bytes);
    if (answer_bytes_ > limits_.answer) return TooLarge{Limit::kAnswer, limits_.answer};
    return std::nullopt;
  }

  const Limits& limits_;
  const Get& get_;
  int64_t* const growth_;
  // The keys that the transaction has used, each with the Shape of its value after the operations
  // checked so far.
  absl::flat_hash_map<absl::string_view, Shape> shapes_;
  uint64_t answer_bytes_ = 0;
};

}  // namespace

std::optional<int64_t> IntegerIn(std::string_view text) {
  if (text.size() > kMaxIntegerBytes) return std::nullopt;
  return ParseNumber<int64_t>(text);
}

std::optional<Result> WhyImpossible(const Txn& txn, const Limits& limits, const Get& get,
                                    int64_t* growth) {
  Checker checker(limits, get, growth);
  for (const TxnOp& op : txn.ops) {
    if (std::optional<Result> refusal = checker.Check(op)) return refusal;
  }
  return std::nullopt;
}

}  // namespace tidemark::kv
