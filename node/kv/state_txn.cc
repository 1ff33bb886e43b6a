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
using protocol::DataFull;
using protocol::Result;
using protocol::Txn;
using protocol::TxnDone;
using protocol::TxnOp;

namespace {

// How many operations to prefetch at once. Data fetched much earlier would be evicted from the CPU
// cache before its use.
constexpr size_t kPrefetchedOps = 32;

void Prefetch(const Data& data, std::span<const TxnOp> ops) {
  constexpr size_t kWorthPrefetching = 8;
  if (ops.size() < kWorthPrefetching) return;
  std::array<std::string_view, kPrefetchedOps> keys;
  const size_t count = std::min(ops.size(), keys.size());
  for (size_t i = 0; i < count; ++i) keys[i] = ops[i].key;
  data.Prefetch({keys.data(), count});
}

bool Deletes(const TxnOp& op) { return op.kind == TxnOp::Kind::kDelete; }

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
Result StateMachine::Execute(const Txn& txn) {
  if (const auto mismatch = Violated(txn)) return *mismatch;
  const auto get = [this](std::string_view key) { return data_.Get(key); };
  int64_t growth = 0;
  if (auto refusal = WhyImpossible(txn, limits_, get, max_data_bytes() != 0 ? &growth : nullptr)) {
    return *std::move(refusal);
  }
  if (ExceedsDataLimit(growth)) return DataFull{max_data_bytes()};
  // Record in `existed` whether each key to be deleted exists beforehand. MergeChanges needs that
  // if the transaction also writes the key. A transaction that only deletes needs no merging.
  const bool only_deletes = std::ranges::all_of(txn.ops, Deletes);
  std::map<std::string_view, bool> existed;
  for (const TxnOp& op : txn.ops) {
    if (!only_deletes && Deletes(op)) existed.emplace(op.key, get(op.key).has_value());
  }
  TxnDone done{txn.ops};
  for (size_t i = 0; i < done.ops.size(); ++i) {
    if (i % kPrefetchedOps == 0) Prefetch(data_, std::span(txn.ops).subspan(i));
    ExecuteOp(&done.ops[i]);
  }
  if (!existed.empty()) MergeChanges(existed);
  if (std::ranges::any_of(changed(), &ChangedKey::base)) ClearReplacedBases(txn);
  return done;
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
      return Append(*op);
    case TxnOp::Kind::kIfIndex:
      return;
    case TxnOp::Kind::kAdd:
      return Add(op);
    case TxnOp::Kind::kDelete:
      op->value = data_.Get(op->key).value_or("");
      if (data_.Erase(op->key)) NoteChange(op->key, Change::Kind::kDelete);
      return;
    case TxnOp::Kind::kSetTtl:
    case TxnOp::Kind::kSetTtlIfNone:
      return SetTtl(op);
  }
}

void StateMachine::Append(const TxnOp& op) {
  const Item* const item = data_.ItemOf(op.key);
  item == nullptr ? NoteChange(op.key, Change::Kind::kWrite) : NoteDelta(*item);
  if (item != nullptr && item->text().size() >= Item::kLongText &&
      !data_.AppendsInPlace(*item, op.value)) {
    extra_work_ += item->text().size();
  }
  data_.Append(op.key, op.value, versions_ ? last_applied_ : 0);
}

void StateMachine::NoteDelta(const Item& item) {
  if (base_ != nullptr || !versions_ || item.version().mod_index == last_applied_) return;
  NoteChange(item.key(), Change::Kind::kWrite);
  ChangedKey& change = changed_[changes_ - 1];
  change.base = std::max(item.version().mod_index, versions_->from);
  change.base_bytes = item.text().size();
}

void StateMachine::ClearReplacedBases(const Txn& txn) {
  std::set<std::string_view> replaced;
  for (const TxnOp& op : txn.ops) {
    if (ReplacesValue(op.kind)) replaced.insert(op.key);
  }
  for (ChangedKey& change : std::span(changed_).first(changes_)) {
    if (replaced.contains(change.key)) change.base = change.base_bytes = 0;
  }
}

// Adds a number to the key's value, and keeps the key's TTL. Otherwise each increment of a
// rate-limit counter would extend its window.
void StateMachine::Add(TxnOp* op) {
  const Item* const item = data_.ItemOf(op->key);
  const int64_t before = item == nullptr ? 0 : IntegerIn(item->text()).value_or(0);
  op->value = std::to_string(before + IntegerIn(op->value).value_or(0));
  PutKeepingTtl(op->key, op->value);
}

void StateMachine::PutKeepingTtl(std::string_view key, std::string_view value) {
  const Item* const item = data_.ItemOf(key);
  KeyVersion version = item == nullptr ? KeyVersion() : item->version();
  version.mod_index = versions_ ? last_applied_ : 0;
  if (data_.Put(key, value, version) != last_applied_) NoteChange(key, Change::Kind::kWrite);
}

// Clamps a TTL that is out of range, and ignores a TTL if the cluster's feature level does not
// support expiry. Only a faulty peer sends either.
void StateMachine::SetTtl(TxnOp* op) {
  const int64_t ttl_ms = std::clamp(IntegerIn(std::exchange(op->value, "")).value_or(0), int64_t{1},
                                    int64_t{protocol::kMaxTtlMs});
  const Item* const item = data_.ItemOf(op->key);
  if (item == nullptr || !versions_) return;
  if (op->kind == TxnOp::Kind::kSetTtl || !item->expires()) {
    NoteDelta(*item);
    extra_work_ += data_.SetExpiring(*item, {last_applied_, static_cast<uint64_t>(ttl_ms), 0});
  }
  op->value = std::to_string(MetaOf(op->key).value_or(protocol::KeyMeta()).ttl_ms.value_or(0));
}

void StateMachine::MergeChanges(const std::map<std::string_view, bool>& existed) {
  std::set<std::string_view> seen;
  size_t kept = 0;
  for (size_t i = 0; i < changes_; ++i) {
    if (const auto deleted = existed.find(changed_[i].key); deleted != existed.end()) {
      const bool exists = data_.ItemOf(deleted->first) != nullptr;
      if (!seen.insert(deleted->first).second || !(exists || deleted->second)) continue;
      changed_[i].kind = exists ? Change::Kind::kWrite : Change::Kind::kDelete;
    }
    std::swap(changed_[kept++], changed_[i]);
  }
  changes_ = kept;
  changed_.resize(std::max<size_t>(kept, 1));
}

}  // namespace tidemark::kv
