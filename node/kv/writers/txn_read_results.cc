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

uint64_t HashOf(const Outcome& txn) { return HashOutcome(0, std::nullopt, txn); }

}  // namespace

bool HasRead(const std::vector<TxnOp>& ops) {
  return std::any_of(ops.begin(), ops.end(),
                     [](const TxnOp& op) { return protocol::HasResult(op.kind); });
}

KeptReads::KeptReads(const KeptReads* base)
    : base_(base), size_(base->size_), bytes_(base->bytes_), sum_(base->sum_) {
  TM_ASSERT(base->base_ == nullptr);
}

Outcome KeptReads::Keep(const Outcome& outcome) {
  const auto* done = std::get_if<TxnDone>(&outcome.result);
  if (done == nullptr) return outcome;
  Outcome kept{outcome.index, ReadsForgotten{}};
  if (!HasRead(done->ops)) return kept;
  const size_t bytes = OutcomeBytes(outcome) - OutcomeBytes(kept);
  const uint64_t hash = HashOf(outcome);
  const bool is_new = own_.emplace(outcome.index, Entry{outcome, bytes, hash}).second;
  TM_ASSERT(is_new);
  ++size_;
  bytes_ += bytes;
  sum_ += hash;
  return kept;
}

const Outcome* KeptReads::Find(LogIndex index) const {
  const auto own = own_.find(index);
  if (own != own_.end()) return &own->second.outcome;
  const Entry* below = Below(index);
  return below == nullptr ? nullptr : &below->outcome;
}

const KeptReads::Entry* KeptReads::Below(LogIndex index) const {
  if (base_ == nullptr || index <= dropped_up_to_ || dropped_.contains(index)) return nullptr;
  const auto below = base_->own_.find(index);
  return below == base_->own_.end() ? nullptr : &below->second;
}

void KeptReads::Drop(LogIndex index) {
  const auto own = own_.find(index);
  if (own != own_.end()) return Remove(own);
  const Entry* below = Below(index);
  if (below == nullptr) return;
  Uncount(*below);
  dropped_.insert(index);
}

void KeptReads::DropOldest() {
  TM_ASSERT(!empty());
  if (base_ != nullptr) {
    for (auto below = base_->own_.upper_bound(dropped_up_to_); below != base_->own_.end();
         ++below) {
      dropped_up_to_ = below->first;
      if (dropped_.erase(below->first) == 0) return Uncount(below->second);
    }
  }
  Remove(own_.begin());
}

void KeptReads::Remove(Map::iterator own) {
  Uncount(own->second);
  if (own->first <= frozen_ && own->second.copied_in != copies_) {
    aside_.insert(own_.extract(own));
  } else {
    own_.erase(own);
  }
}

void KeptReads::Uncount(const Entry& entry) {
  --size_;
  bytes_ -= entry.bytes;
  sum_ -= entry.hash;
}

void KeptReads::BeginCopy(LogIndex frozen) {
  TM_ASSERT(base_ == nullptr);
  TM_ASSERT(aside_.empty());
  frozen_ = frozen;
  ++copies_;
}

void KeptReads::EndCopy() {
  frozen_ = 0;
  aside_.clear();
}

Outcome KeptReads::InCopy(const Outcome& kept) {
  if (!std::holds_alternative<ReadsForgotten>(kept.result)) return kept;
  if (auto aside = aside_.extract(kept.index)) {
    AssertIntact(HashOf(aside.mapped().outcome) == aside.mapped().hash);
    return std::move(aside.mapped().outcome);
  }
  const auto own = own_.find(kept.index);
  if (own == own_.end()) return kept;
  AssertIntact(HashOf(own->second.outcome) == own->second.hash);
  own->second.copied_in = copies_;
  return own->second.outcome;
}

}  // namespace tidemark::kv
