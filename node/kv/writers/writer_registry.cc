#include "node/kv/writers/writer_registry.h"

#include "node/kv/snapshot/snapshot_slice.h"
#include "node/kv/writers/write_fate.h"

namespace tidemark::kv {

using protocol::Cancelled;
using protocol::Command;
using protocol::Fate;
using protocol::Fated;
using protocol::LogIndex;
using protocol::Opened;
using protocol::OpeningVoid;
using protocol::OpenWriter;
using protocol::Outcome;
using protocol::Result;
using protocol::TaggedWriteName;
using protocol::TagOf;
using protocol::WriteName;

namespace {

// Returns the write id `name` with its tag, the keyed hash that proves that a client was given this
// id.
TaggedWriteName Tagged(const WriteName& name, const Writer& writer) {
  return {name.writer, name.seq, TagOf(writer.opened_as.bits, name.writer, name.seq)};
}

}  // namespace

Writers::Writers(const WriterLimits& limits)
    : nodes_({limits.max_writers, limits.max_outcomes, limits.max_outcome_bytes}),
      clients_({limits.max_clients, limits.max_outcomes, limits.max_outcome_bytes}) {}

Writers::Writers(const Writers* base) : nodes_(&base->nodes_), clients_(&base->clients_) {}

Result Writers::Open(LogIndex index, const OpenWriter& opening) {
  // Find the latest writer id that this incarnation of the node has registered. It has the highest
  // `number`, so the earlier ones need no check.
  std::optional<LogIndex> latest;
  nodes_.ForEach([&](LogIndex at, const Writer& writer) {
    const OpenWriter& other = writer.opened_as;
    if (other.incarnation == opening.incarnation && other.node == opening.node) latest = at;
  });
  if (latest.has_value()) {
    if (nodes_.Find(*latest)->opened_as.number >= opening.number) return OpeningVoid{};
    // Close the node's previous writer id. The ids before that were closed when it was registered.
    nodes_.Close(*latest);
  }
  nodes_.Open(index, opening);
  return Opened{};
}

Result Writers::OpenClient(LogIndex index, const protocol::OpenClient& opening) {
  clients_.Open(index, OpenWriter{.bits = opening.bits});
  return Opened{};
}

std::optional<Outcome> Writers::Lookup(LogIndex index, const Command& command,
                                       uint64_t operation_hash) {
  return Set(command.has_clients_id).Lookup(index, command, operation_hash);
}

void Writers::Remember(const Command& command, uint64_t operation_hash, const Outcome& outcome) {
  Set(command.has_clients_id).Remember(command.id.name(), operation_hash, outcome);
}

Fated Writers::Decide(LogIndex index, const WriteName& own, const Fate& fate) {
  // Pick the set that has the writer. A writer id is a log index, so it is in at most one of the
  // two sets.
  WriterSet& set = nodes_.Find(fate.of.writer) != nullptr ? nodes_ : clients_;
  const Writer* writer = set.Find(fate.of.writer);
  if (writer == nullptr || fate.of != Tagged(fate.of.name(), *writer)) return Fated{};
  if (writer->outcomes.Dropped(fate.of.seq) || fate.of.name() == own) return Fated{};
  const Outcomes::Kept* kept = writer->outcomes.Find(fate.of.seq);
  if (kept != nullptr) return FateOf(kept->outcome);
  // Store the cancellation, so that the write is refused if it arrives later. A closed writer id
  // refuses new writes anyway.
  if (!writer->closed) set.Remember(fate.of.name(), std::nullopt, Outcome{index, Cancelled{}});
  return Fated{Fated::Kind::kCancelled};
}

void Writers::BeginCopy(LogIndex frozen) {
  nodes_.BeginCopy(frozen);
  clients_.BeginCopy(frozen);
}

bool Writers::NextParts(Slice* slice) {
  return nodes_.NextParts(false, slice) && clients_.NextParts(true, slice);
}

void Writers::EndCopy() {
  nodes_.EndCopy();
  clients_.EndCopy();
}

}  // namespace tidemark::kv
