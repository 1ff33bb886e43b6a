#include "protocol/txn_codec.h"

#include <cstddef>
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

using json::AppendSpacedText;
using json::Checked;
using json::kMaxSafeInteger;

namespace {

using Kind = TxnOp::Kind;

constexpr size_t kMaxOps = 10000;

TxnOp DecodeOp(const Checked& op, TxnValues values) {
  op.Items(2, 3);
  const Kind kind = kTxnOpKinds[op.Item(0).OneOf(kTxnOpKinds.words().names)];
  TxnOp decoded{kind, op.Item(1).Canonical(), ""};
  if (kind == Kind::kIfIndex) op.Item(2).Uint(kMaxSafeInteger);
  if (kind != Kind::kRead || values == TxnValues::kOfAll) decoded.value = op.Item(2).Canonical();
  return decoded;
}

}  // namespace

std::vector<TxnOp> DecodeTxnOps(const Checked& ops, TxnValues values) {
  std::vector<TxnOp> decoded;
  size_t size = ops.Items(0, kMaxOps);
  decoded.reserve(size);
  for (size_t i = 0; i < size && ops.ok(); ++i) {
    decoded.push_back(DecodeOp(ops.Item(i), values));
  }
  return decoded;
}

void AppendTxnOps(const std::vector<TxnOp>& ops, std::string* out) {
  std::string_view separator = "[";
  for (const TxnOp& op : ops) {
    TM_ASSERT(!op.key.empty());
    out->append(separator);
    separator = ", ";
    ConcatTo(out, "[\"", LabelOf(op.kind).name, "\", ");
    AppendSpacedText(op.key, out);
    out->append(", ");
    AppendSpacedText(op.value.empty() ? "null" : op.value, out);
    out->push_back(']');
  }
  out->append(ops.empty() ? "[]" : "]");
}

}  // namespace tidemark::protocol
