#include "node/kv/writers/writer_set.h"

#include <variant>

#include "common/base/assert.h"
#include "node/kv/hash.h"

namespace tidemark::kv {

using protocol::Command;
using protocol::LogIndex;
using protocol::Operation;
using protocol::Outcome;
using protocol::OutcomeForgotten;
using protocol::ReadsForgotten;
using protocol::RegisterWriter;
using protocol::SeqReused;
using protocol::Txn;
using protocol::TxnDone;
using protocol::WriteId;
using protocol::WriteName;
using protocol::WriterClosed;

namespace {

// Hashes a writer's immutable fields. The result is cached, because the writer is rehashed whenever
// it stores a result.
uint64_t HashRegistration(LogIndex index, const RegisterWriter& registration) {
  uint64_t state = HashText(HashStep(0, index), registration.node);
  state = HashStep(state, registration.incarnation);
  state = HashStep(state, registration.number);
  return HashStep(state, registration.secret);
}

uint64_t HashWriter(const Writer& writer) {
  return HashFinish(
      writer.outcomes.Hash(HashStep(writer.registration_hash, writer.is_closed ? 1 : 0)));
}

}  // namespace

WriterSet::WriterSet(const Limits& limits) : limits_(limits) {
  TM_ASSERT(limits.max_writers > 0);
  TM_ASSERT(limits.max_outcomes_per_writer > 0);
  TM_ASSERT(limits.max_bytes > 0);
}

WriterSet::WriterSet(const WriterSet* base)
    : base_(base),
      last_evicted_index_(base->last_evicted_index_),
      size_(base->size_),
      outcome_count_(base->outcome_count_),
      evictable_outcomes_(base->evictable_outcomes_),
      outcome_bytes_(base->outcome_bytes_),
      hash_sum_(base->hash_sum_),
      txn_reads_(&base->txn_reads_),
      limits_(base->limits_) {}

void WriterSet::Register(LogIndex index, const RegisterWriter& registration) {
  TM_ASSERT(index > last_evicted_index_);
  TM_ASSERT(writers_.empty() || writers_.rbegin()->first < index);
  TM_ASSERT(base_ == nullptr || base_->writers_.empty() || base_->writers_.rbegin()->first < index);
  Writer& writer = writers_[index];
  writer.registration = registration;
  writer.registration_hash = HashRegistration(index, registration);
  AddToTotals(writer);
  if (size_ > limits_.max_writers) EvictOldestWriter();
}

// Closes a writer id that its node has replaced, as after a restart. Drops the values that its
// transactions read, since nobody awaits those replies. Keeps the other results, since clients may
// still ask whether a write took effect.
void WriterSet::Close(LogIndex index) {
  Writer* writer = FindMutable(index);
  DropTxnReadsUpTo(*writer, UINT64_MAX);
  SubtractFromTotals(*writer);
  writer->is_closed = true;
  AddToTotals(*writer);
}

const Writer* WriterSet::Find(LogIndex index) const {
  const auto it = writers_.find(index);
  if (it != writers_.end()) return &it->second;
  if (base_ == nullptr || index <= last_evicted_index_) return nullptr;
  const auto base_it = base_->writers_.find(index);
  return base_it == base_->writers_.end() ? nullptr : &base_it->second;
}

Outcome WriterSet::OutcomeForRetry(const OutcomeTable::StoredOutcome& stored,
                                   const Operation& operation) const {
  if (!std::holds_alternative<ReadsForgotten>(stored.outcome.result)) return stored.outcome;
  const LogIndex index = stored.outcome.index;
  const auto* txn = std::get_if<Txn>(&operation);
  // A transaction without reads just echoes its operations, so rebuild the reply from the command.
  if (txn != nullptr && !HasReadOp(txn->ops)) return Outcome{index, TxnDone{txn->ops}};
  const Outcome* with_reads = txn_reads_.Find(index);
  return with_reads == nullptr ? stored.outcome : *with_reads;
}

size_t WriterSet::EstimateResultBytes(const OutcomeTable::StoredOutcome& stored,
                                      size_t command_bytes) const {
  if (!std::holds_alternative<ReadsForgotten>(stored.outcome.result)) {
    return OutcomeBytes(stored.outcome);
  }
  const Outcome* with_reads = txn_reads_.Find(stored.outcome.index);
  return with_reads == nullptr ? command_bytes : OutcomeBytes(*with_reads);
}

std::optional<Outcome> WriterSet::Deduplicate(LogIndex index, const Command& command,
                                              uint64_t operation_hash) {
  const WriteId& id = command.id;
  Writer* writer = FindMutable(id.writer);
  // If the writer id is unknown or its secret is wrong, reply as if the stored result had been
  // evicted.
  if (writer == nullptr || writer->registration.secret != id.secret) {
    return Outcome{index, OutcomeForgotten{}};
  }
  const OutcomeTable::StoredOutcome* stored = writer->outcomes.Find(id.seq);
  if (stored != nullptr && stored->operation_hash.value_or(operation_hash) != operation_hash) {
    return Outcome{index, SeqReused{}};
  }
  DropOutcomesBelow(id.first_unanswered, writer);
  if (writer->outcomes.IsDropped(id.seq)) return Outcome{index, OutcomeForgotten{}};
  if (stored != nullptr) return OutcomeForRetry(*stored, command.operation);
  if (writer->is_closed) return Outcome{index, WriterClosed{}};
  return std::nullopt;
}

void WriterSet::StoreOutcome(const WriteName& name, std::optional<uint64_t> operation_hash,
                             const Outcome& outcome) {
  Writer* writer = FindMutable(name.writer);
  if (writer == nullptr || writer->outcomes.IsDropped(name.seq)) return;
  TM_ASSERT(!writer->is_closed);
  SubtractFromTotals(*writer);
  writer->outcomes.Add(name.seq, operation_hash, txn_reads_.StoreReads(outcome));
  if (writer->outcomes.size() > limits_.max_outcomes_per_writer) DropLowestOutcome(writer);
  AddToTotals(*writer);
  if (bytes() > limits_.max_bytes) EvictToByteLimit(name.writer);
}

void WriterSet::Restore(const WriterPart& part) {
  TM_ASSERT(size_ < limits_.max_writers);
  Register(part.index, part.registration);
  Writer& writer = writers_[part.index];
  SubtractFromTotals(writer);
  writer.is_closed = part.is_closed;
  if (part.last_dropped_seq.has_value()) writer.outcomes.DropUpTo(*part.last_dropped_seq);
  AddToTotals(writer);
}

void WriterSet::Restore(LogIndex index, const OutcomePart& part) {
  Writer& writer = writers_.at(index);
  SubtractFromTotals(writer);
  writer.outcomes.Add(part.seq, part.operation_hash, txn_reads_.StoreReads(part.outcome));
  AddToTotals(writer);
}

uint64_t WriterSet::Hash(uint64_t seed) const {
  return HashFinish(HashStep(HashStep(HashStep(seed, size_), hash_sum_), txn_reads_.hash()));
}

void WriterSet::AddToTotals(const Writer& writer) {
  ++size_;
  outcome_count_ += writer.outcomes.size();
  evictable_outcomes_ += writer.evictable_outcomes();
  outcome_bytes_ += writer.outcomes.bytes();
  hash_sum_ += HashWriter(writer);
}

void WriterSet::SubtractFromTotals(const Writer& writer) {
  --size_;
  outcome_count_ -= writer.outcomes.size();
  evictable_outcomes_ -= writer.evictable_outcomes();
  outcome_bytes_ -= writer.outcomes.bytes();
  hash_sum_ -= HashWriter(writer);
}

void WriterSet::DropTxnReadsUpTo(const Writer& writer, uint64_t seq) {
  if (txn_reads_.empty()) return;
  writer.outcomes.ForEachUpTo(seq, [this](const OutcomeTable::StoredOutcome& stored) {
    if (std::holds_alternative<ReadsForgotten>(stored.outcome.result)) {
      txn_reads_.Drop(stored.outcome.index);
    }
  });
}

void WriterSet::DropLowestOutcome(Writer* writer) {
  DropTxnReadsUpTo(*writer, writer->outcomes.lowest_seq());
  writer->outcomes.DropLowest();
}

void WriterSet::DropOutcomesBelow(uint64_t seq, Writer* writer) {
  if (writer->outcomes.AllDroppedBelow(seq)) return;
  DropTxnReadsUpTo(*writer, seq - 1);
  SubtractFromTotals(*writer);
  writer->outcomes.DropBelow(seq);
  AddToTotals(*writer);
}

Writer* WriterSet::FindMutable(LogIndex index) {
  const auto it = writers_.find(index);
  if (it == writers_.end()) return base_ == nullptr ? nullptr : CopyFromBase(index);
  SaveForSnapshot(index, &it->second);
  return &it->second;
}

Writer* WriterSet::CopyFromBase(LogIndex index) {
  const Writer* base_writer = Find(index);
  if (base_writer == nullptr) return nullptr;
  Writer& overlay = writers_[index];
  overlay.registration = base_writer->registration;
  overlay.registration_hash = base_writer->registration_hash;
  overlay.is_closed = base_writer->is_closed;
  overlay.outcomes = OutcomeTable(&base_writer->outcomes);
  return &overlay;
}

LogIndex WriterSet::OldestIndex() const {
  // In a copy-on-write fork, the oldest writer is the base's if any is left, because the fork's new
  // writers have higher indexes.
  if (base_ != nullptr && OldestOfBase() != base_->writers_.end()) return OldestOfBase()->first;
  return writers_.begin()->first;
}

void WriterSet::EvictOldestWriter() {
  const LogIndex oldest_index = OldestIndex();
  const Writer& writer = *Find(oldest_index);
  DropTxnReadsUpTo(writer, UINT64_MAX);
  SubtractFromTotals(writer);
  if (IsNeededBySnapshot(oldest_index)) {
    snapshot_->evicted_writers.insert(snapshot_->evicted_writers.end(),
                                      writers_.extract(oldest_index));
  } else {
    writers_.erase(oldest_index);
  }
  last_evicted_index_ = oldest_index;
}

void WriterSet::EvictToByteLimit(LogIndex active_writer) {
  // Drop transactions' stored read values first, so that a few large reads cannot evict all the
  // stored results of a node or client.
  while (bytes() > limits_.max_bytes && !txn_reads_.empty()) txn_reads_.DropOldest();
  while (outcome_bytes_ > limits_.max_bytes && OldestIndex() != active_writer) EvictOldestWriter();
  if (outcome_bytes_ <= limits_.max_bytes) return;
  Writer* writer = FindMutable(active_writer);
  SubtractFromTotals(*writer);
  while (outcome_bytes_ + writer->outcomes.bytes() > limits_.max_bytes) DropLowestOutcome(writer);
  AddToTotals(*writer);
}

}  // namespace tidemark::kv
