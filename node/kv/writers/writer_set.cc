#include "node/kv/writers/writer_set.h"

#include <variant>

#include "common/base/assert.h"
#include "node/kv/hash.h"

namespace tidemark::kv {

using protocol::Command;
using protocol::LogIndex;
using protocol::OpenWriter;
using protocol::Operation;
using protocol::Outcome;
using protocol::OutcomeForgotten;
using protocol::ReadsForgotten;
using protocol::SeqReused;
using protocol::Txn;
using protocol::TxnDone;
using protocol::WriteId;
using protocol::WriteName;
using protocol::WriterClosed;

namespace {

// Hashes a writer's immutable fields. The result is cached, because the writer is rehashed whenever
// it stores a result.
uint64_t HashOpened(LogIndex index, const OpenWriter& opened_as) {
  uint64_t state = HashText(HashStep(0, index), opened_as.node);
  state = HashStep(state, opened_as.incarnation);
  state = HashStep(state, opened_as.number);
  return HashStep(state, opened_as.bits);
}

uint64_t HashOf(const Writer& writer) {
  return HashFinish(writer.outcomes.Hash(HashStep(writer.opened_hash, writer.closed ? 1 : 0)));
}

}  // namespace

WriterSet::WriterSet(const Limits& limits) : limits_(limits) {
  TM_ASSERT(limits.max_writers > 0);
  TM_ASSERT(limits.max_outcomes > 0);
  TM_ASSERT(limits.max_bytes > 0);
}

WriterSet::WriterSet(const WriterSet* base)
    : base_(base),
      last_forgotten_(base->last_forgotten_),
      size_(base->size_),
      outcomes_(base->outcomes_),
      surplus_(base->surplus_),
      bytes_(base->bytes_),
      sum_(base->sum_),
      reads_(&base->reads_),
      limits_(base->limits_) {}

void WriterSet::Open(LogIndex index, const OpenWriter& opened_as) {
  TM_ASSERT(index > last_forgotten_);
  TM_ASSERT(own_.empty() || own_.rbegin()->first < index);
  TM_ASSERT(base_ == nullptr || base_->own_.empty() || base_->own_.rbegin()->first < index);
  Writer& writer = own_[index];
  writer.opened_as = opened_as;
  writer.opened_hash = HashOpened(index, opened_as);
  Count(writer);
  if (size_ > limits_.max_writers) ForgetOldest();
}

// Closes a writer id that its node has replaced, as after a restart. Drops the values that its
// transactions read, since nobody awaits those replies. Keeps the other results, since clients may
// still ask whether a write took effect.
void WriterSet::Close(LogIndex index) {
  Writer* writer = Change(index);
  DropReads(*writer, UINT64_MAX);
  Uncount(*writer);
  writer->closed = true;
  Count(*writer);
}

const Writer* WriterSet::Find(LogIndex index) const {
  const auto own = own_.find(index);
  if (own != own_.end()) return &own->second;
  if (base_ == nullptr || index <= last_forgotten_) return nullptr;
  const auto below = base_->own_.find(index);
  return below == base_->own_.end() ? nullptr : &below->second;
}

Outcome WriterSet::OutcomeFor(const Outcomes::Kept& kept, const Operation& operation) const {
  if (!std::holds_alternative<ReadsForgotten>(kept.outcome.result)) return kept.outcome;
  const LogIndex index = kept.outcome.index;
  const auto* txn = std::get_if<Txn>(&operation);
  // A transaction without reads just echoes its operations, so rebuild the reply from the command.
  if (txn != nullptr && !HasRead(txn->ops)) return Outcome{index, TxnDone{txn->ops}};
  const Outcome* whole = reads_.Find(index);
  return whole == nullptr ? kept.outcome : *whole;
}

size_t WriterSet::ResultBytes(const Outcomes::Kept& kept, size_t command_bytes) const {
  if (!std::holds_alternative<ReadsForgotten>(kept.outcome.result)) {
    return OutcomeBytes(kept.outcome);
  }
  const Outcome* whole = reads_.Find(kept.outcome.index);
  return whole == nullptr ? command_bytes : OutcomeBytes(*whole);
}

std::optional<Outcome> WriterSet::Lookup(LogIndex index, const Command& command,
                                         uint64_t operation_hash) {
  const WriteId& id = command.id;
  Writer* writer = Change(id.writer);
  // If the writer id is unknown or its secret (`id.key`) is wrong, reply as if the stored result
  // had been evicted.
  if (writer == nullptr || writer->opened_as.bits != id.key) {
    return Outcome{index, OutcomeForgotten{}};
  }
  const Outcomes::Kept* kept = writer->outcomes.Find(id.seq);
  if (kept != nullptr && kept->operation_hash.value_or(operation_hash) != operation_hash) {
    return Outcome{index, SeqReused{}};
  }
  DropBelow(id.first_unanswered, writer);
  if (writer->outcomes.Dropped(id.seq)) return Outcome{index, OutcomeForgotten{}};
  if (kept != nullptr) return OutcomeFor(*kept, command.operation);
  if (writer->closed) return Outcome{index, WriterClosed{}};
  return std::nullopt;
}

void WriterSet::Remember(const WriteName& name, std::optional<uint64_t> operation_hash,
                         const Outcome& outcome) {
  Writer* writer = Change(name.writer);
  if (writer == nullptr || writer->outcomes.Dropped(name.seq)) return;
  TM_ASSERT(!writer->closed);
  Uncount(*writer);
  writer->outcomes.Add(name.seq, operation_hash, reads_.Keep(outcome));
  if (writer->outcomes.size() > limits_.max_outcomes) DropLowest(writer);
  Count(*writer);
  if (bytes() > limits_.max_bytes) MakeRoom(name.writer);
}

void WriterSet::Restore(const WriterPart& part) {
  TM_ASSERT(size_ < limits_.max_writers);
  Open(part.index, part.opened_as);
  Writer& writer = own_[part.index];
  Uncount(writer);
  writer.closed = part.closed;
  if (part.last_dropped.has_value()) writer.outcomes.DropUpTo(*part.last_dropped);
  Count(writer);
}

void WriterSet::Restore(LogIndex index, const OutcomePart& part) {
  Writer& writer = own_.at(index);
  Uncount(writer);
  writer.outcomes.Add(part.seq, part.operation_hash, reads_.Keep(part.outcome));
  Count(writer);
}

uint64_t WriterSet::Hash(uint64_t seed) const {
  return HashFinish(HashStep(HashStep(HashStep(seed, size_), sum_), reads_.hash()));
}

void WriterSet::Count(const Writer& writer) {
  ++size_;
  outcomes_ += writer.outcomes.size();
  surplus_ += writer.surplus();
  bytes_ += writer.outcomes.bytes();
  sum_ += HashOf(writer);
}

void WriterSet::Uncount(const Writer& writer) {
  --size_;
  outcomes_ -= writer.outcomes.size();
  surplus_ -= writer.surplus();
  bytes_ -= writer.outcomes.bytes();
  sum_ -= HashOf(writer);
}

void WriterSet::DropReads(const Writer& writer, uint64_t seq) {
  if (reads_.empty()) return;
  writer.outcomes.ForEachUpTo(seq, [this](const Outcomes::Kept& kept) {
    if (std::holds_alternative<ReadsForgotten>(kept.outcome.result))
      reads_.Drop(kept.outcome.index);
  });
}

void WriterSet::DropLowest(Writer* writer) {
  DropReads(*writer, writer->outcomes.lowest_seq());
  writer->outcomes.DropLowest();
}

void WriterSet::DropBelow(uint64_t seq, Writer* writer) {
  if (writer->outcomes.AllDroppedBelow(seq)) return;
  DropReads(*writer, seq - 1);
  Uncount(*writer);
  writer->outcomes.DropBelow(seq);
  Count(*writer);
}

Writer* WriterSet::Change(LogIndex index) {
  const auto own = own_.find(index);
  if (own == own_.end()) return base_ == nullptr ? nullptr : Overlay(index);
  Freeze(index, &own->second);
  return &own->second;
}

Writer* WriterSet::Overlay(LogIndex index) {
  const Writer* below = Find(index);
  if (below == nullptr) return nullptr;
  Writer& overlay = own_[index];
  overlay.opened_as = below->opened_as;
  overlay.opened_hash = below->opened_hash;
  overlay.closed = below->closed;
  overlay.outcomes = Outcomes(&below->outcomes);
  return &overlay;
}

LogIndex WriterSet::Oldest() const {
  // In a copy-on-write fork, the oldest writer is the base's if any is left, because the fork's new
  // writers have higher indexes.
  if (base_ != nullptr && OldestOfBase() != base_->own_.end()) return OldestOfBase()->first;
  return own_.begin()->first;
}

void WriterSet::ForgetOldest() {
  const LogIndex oldest = Oldest();
  const Writer& writer = *Find(oldest);
  DropReads(writer, UINT64_MAX);
  Uncount(writer);
  if (ToBeCopied(oldest)) {
    copy_->forgotten.insert(copy_->forgotten.end(), own_.extract(oldest));
  } else {
    own_.erase(oldest);
  }
  last_forgotten_ = oldest;
}

void WriterSet::MakeRoom(LogIndex used) {
  // Drop transactions' stored read values first, so that a few large reads cannot evict all the
  // stored results of a node or client.
  while (bytes() > limits_.max_bytes && !reads_.empty()) reads_.DropOldest();
  while (bytes_ > limits_.max_bytes && Oldest() != used) ForgetOldest();
  if (bytes_ <= limits_.max_bytes) return;
  Writer* writer = Change(used);
  Uncount(*writer);
  while (bytes_ + writer->outcomes.bytes() > limits_.max_bytes) DropLowest(writer);
  Count(*writer);
}

}  // namespace tidemark::kv
