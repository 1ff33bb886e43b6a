#include "node/upgrade/old_writers.h"

#include <algorithm>
#include <limits>
#include <utility>

namespace tidemark::upgrade::old {
namespace {

constexpr size_t kMaxOutcomes = 65'536;                 // per writer
constexpr size_t kMaxOutcomeBytes = size_t{128} << 20;  // for all writers together

size_t BytesOf(const Outcome& outcome) { return 160 + outcome.text_bytes; }

}  // namespace

void Writers::Add(uint64_t name, Writer writer) {
  writers_.emplace(name, std::move(writer));
  if (writers_.size() > max_writers_) ForgetOldest();
}

void Writers::OpenForNode(uint64_t name, const OpenWriter& opening) {
  const auto former = std::find_if(writers_.rbegin(), writers_.rend(), [&](const auto& one) {
    const OpenWriter& other = one.second.opened_as;
    return other.node == opening.node && other.incarnation == opening.incarnation;
  });
  if (former != writers_.rend()) {
    if (former->second.opened_as.number >= opening.number) return;
    former->second.closed = true;
  }
  Add(name, {.opened_as = opening});
}

bool Writers::Admits(const Command& command, uint64_t operation_hash) {
  const auto found = writers_.find(command.writer);
  if (found == writers_.end()) return false;
  Writer& writer = found->second;
  const auto kept = writer.outcomes.find(command.seq);
  const bool is_known = kept != writer.outcomes.end();
  // A different operation that reuses a sequence number is rejected without dropping any outcomes.
  if (is_known && kept->second.operation_hash.value_or(operation_hash) != operation_hash) {
    return false;
  }
  if (command.first_unanswered > 0) DropUpTo(command.first_unanswered - 1, &writer);
  return !is_known && !writer.Dropped(command.seq) && !writer.closed;
}

void Writers::Remember(uint64_t name, uint64_t seq, const Outcome& outcome) {
  const auto found = writers_.find(name);
  if (found == writers_.end() || found->second.Dropped(seq)) return;
  Writer& writer = found->second;
  if (!writer.outcomes.emplace(seq, outcome).second) return;
  bytes_ += BytesOf(outcome);
  if (writer.outcomes.size() > kMaxOutcomes) DropUpTo(writer.outcomes.begin()->first, &writer);
  while (bytes_ > kMaxOutcomeBytes && writers_.begin() != found) ForgetOldest();
  while (bytes_ > kMaxOutcomeBytes && !writer.outcomes.empty()) {
    DropUpTo(writer.outcomes.begin()->first, &writer);
  }
}

void Writers::Cancel(const Fate& fate) {
  const auto found = writers_.find(fate.writer);
  if (found != writers_.end() && !found->second.closed) Remember(fate.writer, fate.seq, {});
}

void Writers::DropUpTo(uint64_t seq, Writer* writer) {
  while (!writer->outcomes.empty() && writer->outcomes.begin()->first <= seq) {
    bytes_ -= BytesOf(writer->outcomes.begin()->second);
    writer->outcomes.erase(writer->outcomes.begin());
  }
  if (!writer->Dropped(seq)) writer->last_dropped = seq;
}

void Writers::ForgetOldest() {
  DropUpTo(std::numeric_limits<uint64_t>::max(), &writers_.begin()->second);
  writers_.erase(writers_.begin());
}

}  // namespace tidemark::upgrade::old
