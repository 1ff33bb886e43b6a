// How a StateMachine executes transactions.
#include <algorithm>
#include <array>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <utility>

#include "node/kv/commands/txn_check.h"
#include "node/kv/state_machine.h"

namespace tidemark::kv {

using protocol::Change;
using protocol::CommandResult;
using protocol::DataFull;
using protocol::Txn;
using protocol::TxnDone;
using protocol::TxnOp;

namespace {

// How many operations to prefetch at once. Data fetched much earlier would be evicted from the CPU
// cache before its use.
constexpr size_t kPrefetchedOps = 32;

void Prefetch(const ItemStore& data, std::span<const TxnOp> ops) {
  constexpr size_t kMinOpsToPrefetch = 8;
  if (ops.size() < kMinOpsToPrefetch) return;
  std::array<std::string_view, kPrefetchedOps> keys;
  const size_t count = std::min(ops.size(), keys.size());
  for (size_t i = 0; i < count; ++i) keys[i] = ops[i].key;
  data.Prefetch({keys.data(), count});
}

bool IsDelete(const TxnOp& op) { return op.kind == TxnOp::Kind::kDelete; }

bool ReplacesValue(TxnOp::Kind kind) {
  switch (kind) {
    case TxnOp::Kind::kRead:
    case TxnOp::Kind::kIfIndex:
    case TxnOp::Kind::kAppend:
    case TxnOp::Kind::kSetTtl:
    case TxnOp::Kind::kSetTtlIfNone:
      return false;
    case TxnOp::Kind::kWrite:
    case TxnOp::Kind::kWriteKeepTtl:
    case TxnOp::Kind::kAdd:
    case TxnOp::Kind::kDelete:
      break;
  }
  return true;
}

}  // namespace

// A transaction is executed completely or not at all. It is checked before any of it is executed,
// so nothing ever has to be undone, and appends can be made in place.
CommandResult StateMachine::Execute(const Txn& txn) {
  if (const auto mismatch = FindFailedCondition(txn)) return *mismatch;
  const auto get_value = [this](std::string_view key) { return data_.Get(key); };
  int64_t growth_bytes = 0;
  if (auto error =
          FindTxnError(txn, limits_, get_value, max_data_bytes() != 0 ? &growth_bytes : nullptr)) {
    return *std::move(error);
  }
  if (ExceedsDataLimit(growth_bytes)) return DataFull{max_data_bytes()};
  // Record in `existed_before` whether each key to be deleted exists beforehand. MergeChanges needs
  // that if the transaction also writes the key. A transaction that only deletes needs no merging.
  const bool only_deletes = std::ranges::all_of(txn.ops, IsDelete);
  std::map<std::string_view, bool> existed_before;
  for (const TxnOp& op : txn.ops) {
    if (!only_deletes && IsDelete(op)) {
      existed_before.emplace(op.key, get_value(op.key).has_value());
    }
  }
  TxnDone txn_result{txn.ops};
  for (size_t i = 0; i < txn_result.ops.size(); ++i) {
    if (i % kPrefetchedOps == 0) Prefetch(data_, std::span(txn.ops).subspan(i));
    ExecuteOp(&txn_result.ops[i]);
  }
  if (!existed_before.empty()) MergeChanges(existed_before);
  if (std::ranges::any_of(changed_keys(), &ChangedKey::base_mod_index)) ClearReplacedBases(txn);
  return txn_result;
}

void StateMachine::ExecuteOp(TxnOp* op) {
  switch (op->kind) {
    case TxnOp::Kind::kRead:
      op->value = data_.Get(op->key).value_or("null");
      return;
    case TxnOp::Kind::kWrite:
      return Put(op->key, op->value);
    case TxnOp::Kind::kWriteKeepTtl:
      return PutKeepingTtl(op->key, op->value);
    case TxnOp::Kind::kAppend:
      return ExecuteAppend(*op);
    case TxnOp::Kind::kIfIndex:
      return;
    case TxnOp::Kind::kAdd:
      return ExecuteAdd(op);
    case TxnOp::Kind::kDelete:
      op->value = data_.Get(op->key).value_or("");
      if (data_.Erase(op->key)) RecordChange(op->key, Change::Kind::kDelete);
      return;
    case TxnOp::Kind::kSetTtl:
    case TxnOp::Kind::kSetTtlIfNone:
      return ExecuteSetTtl(op);
  }
}

void StateMachine::ExecuteAppend(const TxnOp& op) {
  const Item* const item = data_.FindItem(op.key);
  item == nullptr ? RecordChange(op.key, Change::Kind::kWrite) : RecordDelta(*item);
  if (item != nullptr && item->value().size() >= Item::kLongValueBytes &&
      !data_.CanAppendInPlace(*item, op.value)) {
    extra_work_ += item->value().size();
  }
  data_.Append(op.key, op.value, versioning_ ? last_applied_ : 0);
}

void StateMachine::RecordDelta(const Item& item) {
  if (base_ != nullptr || !versioning_ || item.version().mod_index == last_applied_) return;
  RecordChange(item.key(), Change::Kind::kWrite);
  ChangedKey& change = changed_keys_[changed_key_count_ - 1];
  change.base_mod_index = std::max(item.version().mod_index, versioning_->enabled_at_index);
  change.base_bytes = item.value().size();
}

void StateMachine::ClearReplacedBases(const Txn& txn) {
  std::set<std::string_view> replaced_keys;
  for (const TxnOp& op : txn.ops) {
    if (ReplacesValue(op.kind)) replaced_keys.insert(op.key);
  }
  for (ChangedKey& change : std::span(changed_keys_).first(changed_key_count_)) {
    if (replaced_keys.contains(change.key)) change.base_mod_index = change.base_bytes = 0;
  }
}

// Adds a number to the key's value, and keeps the key's TTL. Otherwise each increment of a
// rate-limit counter would extend its window.
void StateMachine::ExecuteAdd(TxnOp* op) {
  const Item* const item = data_.FindItem(op->key);
  const int64_t old_value = item == nullptr ? 0 : ParseInteger(item->value()).value_or(0);
  op->value = std::to_string(old_value + ParseInteger(op->value).value_or(0));
  PutKeepingTtl(op->key, op->value);
}

void StateMachine::PutKeepingTtl(std::string_view key, std::string_view value) {
  const Item* const item = data_.FindItem(key);
  KeyVersion version = item == nullptr ? KeyVersion() : item->version();
  version.mod_index = versioning_ ? last_applied_ : 0;
  if (data_.Put(key, value, version) != last_applied_) RecordChange(key, Change::Kind::kWrite);
}

// Clamps a TTL that is out of range, and ignores a TTL if the cluster's feature level does not
// support expiry. Only a faulty peer sends either.
void StateMachine::ExecuteSetTtl(TxnOp* op) {
  const int64_t ttl_ms = std::clamp(ParseInteger(std::exchange(op->value, "")).value_or(0),
                                    int64_t{1}, int64_t{protocol::kMaxTtlMs});
  const Item* const item = data_.FindItem(op->key);
  if (item == nullptr || !versioning_) return;
  if (op->kind == TxnOp::Kind::kSetTtl || !item->expires()) {
    RecordDelta(*item);
    extra_work_ += data_.SetExpiry(*item, {last_applied_, static_cast<uint64_t>(ttl_ms), 0});
  }
  op->value = std::to_string(MetaOf(op->key).value_or(protocol::KeyMeta()).ttl_ms.value_or(0));
}

void StateMachine::MergeChanges(const std::map<std::string_view, bool>& existed_before) {
  std::set<std::string_view> merged_keys;
  size_t merged_count = 0;
  for (size_t i = 0; i < changed_key_count_; ++i) {
    if (const auto deleted_key = existed_before.find(changed_keys_[i].key);
        deleted_key != existed_before.end()) {
      const bool exists = data_.FindItem(deleted_key->first) != nullptr;
      if (!merged_keys.insert(deleted_key->first).second || !(exists || deleted_key->second)) {
        continue;
      }
      changed_keys_[i].kind = exists ? Change::Kind::kWrite : Change::Kind::kDelete;
    }
    std::swap(changed_keys_[merged_count++], changed_keys_[i]);
  }
  changed_key_count_ = merged_count;
  changed_keys_.resize(std::max<size_t>(merged_count, 1));
}

}  // namespace tidemark::kv
