#include "node/kv/writers/txn_read_results.h"

#include <algorithm>
#include <optional>
#include <utility>
#include <variant>
#include <vector>

#include "common/base/assert.h"
#include "node/kv/hash.h"
#include "node/kv/writers/outcome_table.h"
#include "node/kv/writers/result_hash.h"

namespace tidemark::kv {

using protocol::LogIndex;
using protocol::Outcome;
using protocol::ReadsForgotten;
using protocol::TxnDone;
using protocol::TxnOp;

namespace {

uint64_t HashTxnOutcome(const Outcome& txn) { return HashOutcome(0, std::nullopt, txn); }

}  // namespace

bool HasReadOp(const std::vector<TxnOp>& ops) {
  return std::ranges::any_of(ops, [](const TxnOp& op) { return protocol::HasResult(op.kind); });
}

TxnReadResults::TxnReadResults(const TxnReadResults* base)
    : base_(base), size_(base->size_), bytes_(base->bytes_), hash_sum_(base->hash_sum_) {
  TM_ASSERT(base->base_ == nullptr);
}

Outcome TxnReadResults::StoreReads(const Outcome& outcome) {
  const auto* txn_result = std::get_if<TxnDone>(&outcome.result);
  if (txn_result == nullptr) return outcome;
  Outcome placeholder{outcome.index, ReadsForgotten{}};
  if (!HasReadOp(txn_result->ops)) return placeholder;
  const size_t bytes = OutcomeBytes(outcome) - OutcomeBytes(placeholder);
  const uint64_t hash = HashTxnOutcome(outcome);
  const bool is_new = entries_.emplace(outcome.index, StoredReads{outcome, bytes, hash}).second;
  TM_ASSERT(is_new);
  ++size_;
  bytes_ += bytes;
  hash_sum_ += hash;
  return placeholder;
}

const Outcome* TxnReadResults::Find(LogIndex index) const {
  const auto it = entries_.find(index);
  if (it != entries_.end()) return &it->second.outcome;
  const StoredReads* base_entry = FindInBase(index);
  return base_entry == nullptr ? nullptr : &base_entry->outcome;
}

const TxnReadResults::StoredReads* TxnReadResults::FindInBase(LogIndex index) const {
  if (base_ == nullptr || index <= base_dropped_up_to_ || base_dropped_indexes_.contains(index)) {
    return nullptr;
  }
  const auto it = base_->entries_.find(index);
  return it == base_->entries_.end() ? nullptr : &it->second;
}

void TxnReadResults::Drop(LogIndex index) {
  const auto it = entries_.find(index);
  if (it != entries_.end()) return RemoveOwnEntry(it);
  const StoredReads* base_entry = FindInBase(index);
  if (base_entry == nullptr) return;
  SubtractFromTotals(*base_entry);
  base_dropped_indexes_.insert(index);
}

void TxnReadResults::DropOldest() {
  TM_ASSERT(!empty());
  if (base_ != nullptr) {
    for (auto it = base_->entries_.upper_bound(base_dropped_up_to_); it != base_->entries_.end();
         ++it) {
      base_dropped_up_to_ = it->first;
      if (base_dropped_indexes_.erase(it->first) == 0) return SubtractFromTotals(it->second);
    }
  }
  RemoveOwnEntry(entries_.begin());
}

void TxnReadResults::RemoveOwnEntry(ReadsByIndex::iterator it) {
  SubtractFromTotals(it->second);
  if (it->first <= snapshot_index_ && it->second.last_snapshot_number != snapshot_number_) {
    pinned_by_snapshot_.insert(entries_.extract(it));
  } else {
    entries_.erase(it);
  }
}

void TxnReadResults::SubtractFromTotals(const StoredReads& entry) {
  --size_;
  bytes_ -= entry.read_bytes;
  hash_sum_ -= entry.hash;
}

void TxnReadResults::BeginSnapshot(LogIndex snapshot_index) {
  TM_ASSERT(base_ == nullptr);
  TM_ASSERT(pinned_by_snapshot_.empty());
  snapshot_index_ = snapshot_index;
  ++snapshot_number_;
}

void TxnReadResults::EndSnapshot() {
  snapshot_index_ = 0;
  pinned_by_snapshot_.clear();
}

Outcome TxnReadResults::TakeForSnapshot(const Outcome& stored) {
  if (!std::holds_alternative<ReadsForgotten>(stored.result)) return stored;
  if (auto pinned = pinned_by_snapshot_.extract(stored.index)) {
    AssertIntact(HashTxnOutcome(pinned.mapped().outcome) == pinned.mapped().hash);
    return std::move(pinned.mapped().outcome);
  }
  const auto it = entries_.find(stored.index);
  if (it == entries_.end()) return stored;
  AssertIntact(HashTxnOutcome(it->second.outcome) == it->second.hash);
  it->second.last_snapshot_number = snapshot_number_;
  return it->second.outcome;
}

}  // namespace tidemark::kv
