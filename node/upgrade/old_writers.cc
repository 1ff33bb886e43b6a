#include "node/upgrade/old_writers.h"

#include <algorithm>
#include <limits>
#include <ranges>
#include <utility>

namespace tidemark::upgrade::old {
namespace {

constexpr size_t kMaxOutcomes = 65'536;                 // per writer
constexpr size_t kMaxOutcomeBytes = size_t{128} << 20;  // for all writers together

size_t OutcomeBytes(const WriteOutcome& outcome) { return 160 + outcome.text_bytes; }

}  // namespace

void WriterTable::Add(uint64_t writer_id, Writer writer) {
  writers_.emplace(writer_id, std::move(writer));
  if (writers_.size() > max_writers_) EvictOldestWriter();
}

void WriterTable::RegisterNodeWriter(uint64_t writer_id, const RegisterWriter& registration) {
  const auto previous = std::ranges::find_if(std::views::reverse(writers_), [&](const auto& entry) {
    const RegisterWriter& other = entry.second.registration;
    return other.node == registration.node && other.incarnation == registration.incarnation;
  });
  if (previous != writers_.rend()) {
    if (previous->second.registration.number >= registration.number) return;
    previous->second.is_closed = true;
  }
  Add(writer_id, {.registration = registration});
}

bool WriterTable::AdmitCommand(const Command& command, uint64_t operation_hash) {
  const auto found = writers_.find(command.writer);
  if (found == writers_.end()) return false;
  Writer& writer = found->second;
  const auto stored = writer.outcomes.find(command.seq);
  const bool is_known = stored != writer.outcomes.end();
  // A different operation that reuses a sequence number is rejected without dropping any outcomes.
  if (is_known && stored->second.operation_hash.value_or(operation_hash) != operation_hash) {
    return false;
  }
  if (command.first_unanswered > 0) DropUpTo(command.first_unanswered - 1, &writer);
  return !is_known && !writer.IsDropped(command.seq) && !writer.is_closed;
}

void WriterTable::StoreOutcome(uint64_t writer_id, uint64_t seq, const WriteOutcome& outcome) {
  const auto found = writers_.find(writer_id);
  if (found == writers_.end() || found->second.IsDropped(seq)) return;
  Writer& writer = found->second;
  if (!writer.outcomes.emplace(seq, outcome).second) return;
  outcome_bytes_ += OutcomeBytes(outcome);
  if (writer.outcomes.size() > kMaxOutcomes) DropUpTo(writer.outcomes.begin()->first, &writer);
  while (outcome_bytes_ > kMaxOutcomeBytes && writers_.begin() != found) EvictOldestWriter();
  while (outcome_bytes_ > kMaxOutcomeBytes && !writer.outcomes.empty()) {
    DropUpTo(writer.outcomes.begin()->first, &writer);
  }
}

void WriterTable::Cancel(const Fate& fate) {
  const auto found = writers_.find(fate.writer);
  if (found != writers_.end() && !found->second.is_closed) StoreOutcome(fate.writer, fate.seq, {});
}

void WriterTable::DropUpTo(uint64_t seq, Writer* writer) {
  while (!writer->outcomes.empty() && writer->outcomes.begin()->first <= seq) {
    outcome_bytes_ -= OutcomeBytes(writer->outcomes.begin()->second);
    writer->outcomes.erase(writer->outcomes.begin());
  }
  if (!writer->IsDropped(seq)) writer->last_dropped_seq = seq;
}

void WriterTable::EvictOldestWriter() {
  DropUpTo(std::numeric_limits<uint64_t>::max(), &writers_.begin()->second);
  writers_.erase(writers_.begin());
}

}  // namespace tidemark::upgrade::old
