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
using protocol::Fated;
using protocol::IndexMismatch;
using protocol::KeyMissing;
using protocol::LogIndex;
using protocol::MemberRefused;
using protocol::NotAList;
using protocol::Opened;
using protocol::OpeningVoid;
using protocol::Outcome;
using protocol::OutcomeForgotten;
using protocol::ReadsForgotten;
using protocol::SeqReused;
using protocol::SessionRefused;
using protocol::TooLarge;
using protocol::TxnDone;
using protocol::TxnOp;
using protocol::WriterClosed;

namespace {

// The bytes counted per transaction operation. Not a sizeof, which would differ between builds.
constexpr size_t kOpBytes = 72;

size_t TextBytes(const Done&) { return 0; }
size_t TextBytes(const KeyMissing&) { return 0; }
size_t TextBytes(const Opened&) { return 0; }
size_t TextBytes(const OpeningVoid&) { return 0; }
size_t TextBytes(const WriterClosed&) { return 0; }
size_t TextBytes(const OutcomeForgotten&) { return 0; }
size_t TextBytes(const SeqReused&) { return 0; }
size_t TextBytes(const Cancelled&) { return 0; }
size_t TextBytes(const SessionRefused&) { return 0; }
size_t TextBytes(const Fated&) { return 0; }
size_t TextBytes(const TooLarge&) { return 0; }
size_t TextBytes(const MemberRefused&) { return 0; }
size_t TextBytes(const ReadsForgotten&) { return 0; }
size_t TextBytes(const IndexMismatch&) { return 0; }
size_t TextBytes(const DataFull&) { return 0; }

size_t TextBytes(const CasMismatch& result) { return result.current.size(); }

size_t TextBytes(const NotAList& result) { return result.key.size(); }

size_t TextBytes(const protocol::AddRefused& result) { return result.key.size(); }

size_t TextBytes(const TxnDone& result) {
  size_t sum = 0;
  for (const TxnOp& op : result.ops) sum += kOpBytes + op.key.size() + op.value.size();
  return sum;
}

}  // namespace

size_t OutcomeBytes(const Outcome& outcome) {
  return kOutcomeBytes +
         std::visit([](const auto& result) { return TextBytes(result); }, outcome.result);
}

Outcomes::Outcomes(const Outcomes* base)
    : base_(base),
      last_dropped_(base->last_dropped_),
      size_(base->size_),
      bytes_(base->bytes_),
      sum_(base->sum_) {}

const Outcomes::Kept* Outcomes::Find(uint64_t seq) const {
  // Skip the search for a new command with the highest sequence number, which is the common case.
  const bool is_higher = own_.empty() || seq > own_.rbegin()->first;
  const auto own = is_higher ? own_.end() : own_.find(seq);
  if (own != own_.end()) return &own->second;
  if (base_ == nullptr || Dropped(seq)) return nullptr;
  const auto below = base_->own_.find(seq);
  return below == base_->own_.end() ? nullptr : &below->second;
}

uint64_t Outcomes::LowestSeqAfter(size_t count) const {
  TM_ASSERT(base_ == nullptr && count < size_);
  return std::next(own_.begin(), static_cast<ptrdiff_t>(count))->first;
}

void Outcomes::Add(uint64_t seq, std::optional<uint64_t> operation_hash, const Outcome& outcome) {
  TM_ASSERT(!Dropped(seq));
  const size_t before = own_.size();
  const uint64_t hash = HashOutcome(seq, operation_hash, outcome);
  bytes_ += OutcomeBytes(outcome);
  own_.emplace_hint(own_.end(), seq, Kept{outcome, operation_hash, hash});
  TM_ASSERT(own_.size() == before + 1);
  ++size_;
  sum_ += hash;
}

void Outcomes::DropLowest() {
  TM_ASSERT(size_ > 0);
  const auto lowest = Lowest();
  Uncount(lowest->second);
  last_dropped_ = lowest->first;
  if (!own_.empty() && own_.begin()->first == *last_dropped_) EraseLowestOwn();
}

void Outcomes::DropUpTo(uint64_t seq) {
  while (size_ > 0 && Lowest()->first <= seq) DropLowest();
  if (!Dropped(seq)) last_dropped_ = seq;
}

void Outcomes::KeepDropped(LogIndex frozen) {
  TM_ASSERT(base_ == nullptr);
  frozen_ = frozen;
  aside_.clear();
}

bool Outcomes::NextParts(LogIndex frozen, Progress* progress, KeptReads* reads, Slice* slice) {
  std::optional<uint64_t>& last = progress->last;
  const auto give = [&](uint64_t seq, const Kept& kept) {
    AssertIntact(HashOutcome(seq, kept.operation_hash, kept.outcome) == kept.hash);
    Outcome outcome = reads->InCopy(kept.outcome);
    const size_t bytes = OutcomeBytes(outcome);
    slice->Add(OutcomePart{seq, kept.operation_hash, std::move(outcome)}, bytes);
    last = seq;
    --progress->left;
  };
  // Copy the dropped outcomes in aside_ first, since they have the lowest sequence numbers. Skip
  // those that were copied before they were dropped.
  while (!aside_.empty() && !slice->full()) {
    const auto& [seq, kept] = *aside_.begin();
    if (!last.has_value() || seq > *last) give(seq, kept);
    aside_.erase(aside_.begin());
  }
  auto own = last.has_value() ? own_.upper_bound(*last) : own_.begin();
  for (; progress->left > 0 && !slice->full(); ++own) {
    TM_ASSERT(own != own_.end());
    if (own->second.outcome.index <= frozen) give(own->first, own->second);
  }
  return progress->left == 0;
}

uint64_t Outcomes::Hash(uint64_t seed) const {
  const uint64_t state = HashStep(seed, last_dropped_.has_value() ? 1 : 0);
  return HashStep(HashStep(state, last_dropped_.value_or(0)), sum_);
}

Outcomes::Map::const_iterator Outcomes::LowestOfBase() const {
  return last_dropped_.has_value() ? base_->own_.upper_bound(*last_dropped_) : base_->own_.begin();
}

Outcomes::Map::const_iterator Outcomes::Lowest() const {
  if (base_ == nullptr) return own_.begin();
  const auto below = LowestOfBase();
  const bool is_below =
      own_.empty() || (below != base_->own_.end() && below->first < own_.begin()->first);
  return is_below ? below : own_.begin();
}

void Outcomes::EraseLowestOwn() {
  const auto lowest = own_.begin();
  if (lowest->second.outcome.index <= frozen_) {
    aside_.insert(aside_.end(), own_.extract(lowest));
  } else {
    own_.erase(lowest);
  }
}

void Outcomes::Uncount(const Kept& kept) {
  --size_;
  bytes_ -= OutcomeBytes(kept.outcome);
  sum_ -= kept.hash;
}

}  // namespace tidemark::kv
