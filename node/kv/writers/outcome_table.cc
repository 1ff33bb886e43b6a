#include "node/kv/writers/outcome_table.h"

#include <iterator>
#include <utility>
#include <variant>

#include "common/base/assert.h"
#include "node/kv/hash.h"
#include "node/kv/snapshot/snapshot_slice.h"
#include "node/kv/writers/result_hash.h"
#include "node/kv/writers/txn_read_results.h"

namespace tidemark::kv {

using protocol::Cancelled;
using protocol::CasMismatch;
using protocol::DataFull;
using protocol::Done;
using protocol::IndexMismatch;
using protocol::KeyMissing;
using protocol::LogIndex;
using protocol::MemberRefused;
using protocol::NotAList;
using protocol::Outcome;
using protocol::OutcomeForgotten;
using protocol::ReadsForgotten;
using protocol::Registered;
using protocol::RegistrationOutdated;
using protocol::SeqReused;
using protocol::SessionRefused;
using protocol::TooLarge;
using protocol::TxnDone;
using protocol::TxnOp;
using protocol::WriteFate;
using protocol::WriterClosed;

namespace {

// The bytes counted per transaction operation. Not a sizeof, which would differ between builds.
constexpr size_t kTxnOpOverheadBytes = 72;

size_t PayloadBytes(const Done&) { return 0; }
size_t PayloadBytes(const KeyMissing&) { return 0; }
size_t PayloadBytes(const Registered&) { return 0; }
size_t PayloadBytes(const RegistrationOutdated&) { return 0; }
size_t PayloadBytes(const WriterClosed&) { return 0; }
size_t PayloadBytes(const OutcomeForgotten&) { return 0; }
size_t PayloadBytes(const SeqReused&) { return 0; }
size_t PayloadBytes(const Cancelled&) { return 0; }
size_t PayloadBytes(const SessionRefused&) { return 0; }
size_t PayloadBytes(const WriteFate&) { return 0; }
size_t PayloadBytes(const TooLarge&) { return 0; }
size_t PayloadBytes(const MemberRefused&) { return 0; }
size_t PayloadBytes(const ReadsForgotten&) { return 0; }
size_t PayloadBytes(const IndexMismatch&) { return 0; }
size_t PayloadBytes(const DataFull&) { return 0; }

size_t PayloadBytes(const CasMismatch& result) { return result.current_value.size(); }

size_t PayloadBytes(const NotAList& result) { return result.key.size(); }

size_t PayloadBytes(const protocol::AddRefused& result) { return result.key.size(); }

size_t PayloadBytes(const TxnDone& result) {
  size_t sum = 0;
  for (const TxnOp& op : result.ops) sum += kTxnOpOverheadBytes + op.key.size() + op.value.size();
  return sum;
}

}  // namespace

size_t OutcomeBytes(const Outcome& outcome) {
  return kOutcomeOverheadBytes +
         std::visit([](const auto& result) { return PayloadBytes(result); }, outcome.result);
}

OutcomeTable::OutcomeTable(const OutcomeTable* base)
    : base_(base),
      last_dropped_seq_(base->last_dropped_seq_),
      size_(base->size_),
      bytes_(base->bytes_),
      hash_sum_(base->hash_sum_) {}

const OutcomeTable::StoredOutcome* OutcomeTable::Find(uint64_t seq) const {
  // Skip the search for a new command with the highest sequence number, which is the common case.
  const bool is_above_all = entries_.empty() || seq > entries_.rbegin()->first;
  const auto it = is_above_all ? entries_.end() : entries_.find(seq);
  if (it != entries_.end()) return &it->second;
  if (base_ == nullptr || IsDropped(seq)) return nullptr;
  const auto base_it = base_->entries_.find(seq);
  return base_it == base_->entries_.end() ? nullptr : &base_it->second;
}

uint64_t OutcomeTable::LowestSeqAfterDropping(size_t count) const {
  TM_ASSERT(base_ == nullptr && count < size_);
  return std::next(entries_.begin(), static_cast<ptrdiff_t>(count))->first;
}

void OutcomeTable::Add(uint64_t seq, std::optional<uint64_t> operation_hash,
                       const Outcome& outcome) {
  TM_ASSERT(!IsDropped(seq));
  const size_t old_size = entries_.size();
  const uint64_t hash = HashOutcome(seq, operation_hash, outcome);
  bytes_ += OutcomeBytes(outcome);
  entries_.emplace_hint(entries_.end(), seq, StoredOutcome{outcome, operation_hash, hash});
  TM_ASSERT(entries_.size() == old_size + 1);
  ++size_;
  hash_sum_ += hash;
}

void OutcomeTable::DropLowest() {
  TM_ASSERT(size_ > 0);
  const auto lowest = Lowest();
  SubtractFromTotals(lowest->second);
  last_dropped_seq_ = lowest->first;
  if (!entries_.empty() && entries_.begin()->first == *last_dropped_seq_) EraseLowestOwnEntry();
}

void OutcomeTable::DropUpTo(uint64_t seq) {
  while (size_ > 0 && Lowest()->first <= seq) DropLowest();
  if (!IsDropped(seq)) last_dropped_seq_ = seq;
}

void OutcomeTable::PinForSnapshot(LogIndex snapshot_index) {
  TM_ASSERT(base_ == nullptr);
  snapshot_index_ = snapshot_index;
  pinned_by_snapshot_.clear();
}

bool OutcomeTable::NextSnapshotParts(LogIndex snapshot_index, SnapshotCursor* cursor,
                                     TxnReadResults* reads, SnapshotSlice* slice) {
  std::optional<uint64_t>& last_copied_seq = cursor->last_copied_seq;
  const auto add_part = [&](uint64_t seq, const StoredOutcome& entry) {
    AssertIntact(HashOutcome(seq, entry.operation_hash, entry.outcome) == entry.hash);
    Outcome outcome = reads->TakeForSnapshot(entry.outcome);
    const size_t bytes = OutcomeBytes(outcome);
    slice->AddPart(OutcomePart{seq, entry.operation_hash, std::move(outcome)}, bytes);
    last_copied_seq = seq;
    --cursor->remaining_count;
  };
  // Copy the dropped outcomes in pinned_by_snapshot_ first, since they have the lowest sequence
  // numbers. Skip those that were copied before they were dropped.
  while (!pinned_by_snapshot_.empty() && !slice->is_full()) {
    const auto& [seq, entry] = *pinned_by_snapshot_.begin();
    if (!last_copied_seq.has_value() || seq > *last_copied_seq) add_part(seq, entry);
    pinned_by_snapshot_.erase(pinned_by_snapshot_.begin());
  }
  auto it = last_copied_seq.has_value() ? entries_.upper_bound(*last_copied_seq) : entries_.begin();
  for (; cursor->remaining_count > 0 && !slice->is_full(); ++it) {
    TM_ASSERT(it != entries_.end());
    if (it->second.outcome.index <= snapshot_index) add_part(it->first, it->second);
  }
  return cursor->remaining_count == 0;
}

uint64_t OutcomeTable::Hash(uint64_t seed) const {
  const uint64_t state = HashStep(seed, last_dropped_seq_.has_value() ? 1 : 0);
  return HashStep(HashStep(state, last_dropped_seq_.value_or(0)), hash_sum_);
}

OutcomeTable::OutcomesBySeq::const_iterator OutcomeTable::LowestOfBase() const {
  return last_dropped_seq_.has_value() ? base_->entries_.upper_bound(*last_dropped_seq_)
                                       : base_->entries_.begin();
}

OutcomeTable::OutcomesBySeq::const_iterator OutcomeTable::Lowest() const {
  if (base_ == nullptr) return entries_.begin();
  const auto base_it = LowestOfBase();
  const bool base_is_lower = entries_.empty() || (base_it != base_->entries_.end() &&
                                                  base_it->first < entries_.begin()->first);
  return base_is_lower ? base_it : entries_.begin();
}

void OutcomeTable::EraseLowestOwnEntry() {
  const auto lowest = entries_.begin();
  if (lowest->second.outcome.index <= snapshot_index_) {
    pinned_by_snapshot_.insert(pinned_by_snapshot_.end(), entries_.extract(lowest));
  } else {
    entries_.erase(lowest);
  }
}

void OutcomeTable::SubtractFromTotals(const StoredOutcome& entry) {
  --size_;
  bytes_ -= OutcomeBytes(entry.outcome);
  hash_sum_ -= entry.hash;
}

}  // namespace tidemark::kv
