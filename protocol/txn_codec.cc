#include "protocol/txn_codec.h"

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/assert.h"
#include "common/base/concat.h"
#include "common/json/checked.h"
#include "common/json/json.h"
#include "protocol/command.h"
#include "protocol/command_fields.h"

namespace tidemark::protocol {

using json::AppendAsMessageText;
using json::Checked;
using json::kMaxSafeInteger;

namespace {

using Kind = TxnOp::Kind;

constexpr size_t kMaxTxnOps = 10000;

// Returns whether this operation's result has no value if its key is missing.
bool MayLackValue(Kind kind) {
  return kind == Kind::kDelete || kind == Kind::kSetTtl || kind == Kind::kSetTtlIfNone;
}

std::string DecodeOperand(Kind kind, const Checked& op) {
  switch (kind) {
    case Kind::kRead:
      return "";
    case Kind::kDelete:
      // Reject a delete with a value, because the sender may expect a conditional delete.
      if (op.Items(2, 3) == 3 && op.Item(2).Canonical() != "null") {
        op.Item(2).Refuse("null or nothing, because delete takes no value");
      }
      return "";
    case Kind::kWrite:
    case Kind::kWriteKeepTtl:
    case Kind::kAppend:
      break;
    case Kind::kIfIndex:
      op.Item(2).Uint(kMaxSafeInteger);
      break;
    case Kind::kAdd:
      op.Item(2).Int(INT64_MIN, INT64_MAX);
      break;
    case Kind::kSetTtl:
    case Kind::kSetTtlIfNone:
      op.Item(2).Uint(1, kMaxTtlMs);
      break;
  }
  return op.Item(2).Canonical();
}

TxnOp DecodeOp(const Checked& op, TxnValues values) {
  const size_t item_count = op.Items(2, 3);
  const Kind kind = kTxnOpKinds[op.Item(0).OneOf(kTxnOpKinds.words().names)];
  TxnOp decoded{kind, op.Item(1).Canonical(), ""};
  if (values == TxnValues::kWritesOnly || !HasResult(kind)) {
    decoded.value = DecodeOperand(kind, op);
  } else if (item_count == 3 || !MayLackValue(kind)) {
    decoded.value = op.Item(2).Canonical();
  }
  return decoded;
}

void AppendOps(const std::vector<TxnOp>& ops, const auto& append_value, std::string* out) {
  std::string_view separator = "[";
  for (const TxnOp& op : ops) {
    TM_ASSERT(!op.key.empty());
    out->append(separator);
    separator = ", ";
    ConcatTo(out, "[\"", LabelOf(op.kind).name, "\", ");
    append_value(op.key, out);
    if (!op.value.empty() || !MayLackValue(op.kind)) {
      out->append(", ");
      append_value(op.value.empty() ? "null" : std::string_view(op.value), out);
    }
    out->push_back(']');
  }
  out->append(ops.empty() ? "[]" : "]");
}

}  // namespace

std::vector<TxnOp> DecodeTxnOps(const Checked& ops, TxnValues values) {
  std::vector<TxnOp> decoded;
  size_t op_count = ops.Items(0, kMaxTxnOps);
  decoded.reserve(op_count);
  for (size_t i = 0; i < op_count && ops.ok(); ++i) {
    decoded.push_back(DecodeOp(ops.Item(i), values));
  }
  return decoded;
}

void AppendTxnOps(const std::vector<TxnOp>& ops, std::string* out) {
  AppendOps(ops, AppendAsMessageText, out);
}

void AppendVerbatimTxnOps(const std::vector<TxnOp>& ops, std::string* out) {
  const auto append = [](std::string_view text, std::string* to) { to->append(text); };
  AppendOps(ops, append, out);
}

}  // namespace tidemark::protocol
