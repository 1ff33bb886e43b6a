#include "node/kv/writers/writer_registry.h"

#include "node/kv/snapshot/snapshot_slice.h"
#include "node/kv/writers/write_fate.h"

namespace tidemark::kv {

using protocol::Cancelled;
using protocol::Command;
using protocol::CommandResult;
using protocol::ComputeWriteTag;
using protocol::Fate;
using protocol::LogIndex;
using protocol::Outcome;
using protocol::Registered;
using protocol::RegisterWriter;
using protocol::RegistrationOutdated;
using protocol::TaggedWriteName;
using protocol::WriteFate;
using protocol::WriteName;

namespace {

// Returns the write id `name` with its tag, the keyed hash that proves that a client was given this
// id.
TaggedWriteName WithTag(const WriteName& name, const Writer& writer) {
  return {name.writer, name.seq,
          ComputeWriteTag(writer.registration.secret, name.writer, name.seq)};
}

}  // namespace

WriterRegistry::WriterRegistry(const WriterLimits& limits)
    : nodes_({limits.max_node_writers, limits.max_outcomes_per_writer, limits.max_outcome_bytes}),
      clients_(
          {limits.max_client_writers, limits.max_outcomes_per_writer, limits.max_outcome_bytes}) {}

WriterRegistry::WriterRegistry(const WriterRegistry* base)
    : nodes_(&base->nodes_), clients_(&base->clients_) {}

CommandResult WriterRegistry::RegisterNodeWriter(LogIndex index,
                                                 const RegisterWriter& registration) {
  // Find the latest writer id that this incarnation of the node has registered. It has the highest
  // `number`, so the earlier ones need no check.
  std::optional<LogIndex> latest_writer_index;
  nodes_.ForEach([&](LogIndex writer_index, const Writer& writer) {
    const RegisterWriter& existing_registration = writer.registration;
    if (existing_registration.incarnation == registration.incarnation &&
        existing_registration.node == registration.node) {
      latest_writer_index = writer_index;
    }
  });
  if (latest_writer_index.has_value()) {
    if (nodes_.Find(*latest_writer_index)->registration.number >= registration.number) {
      return RegistrationOutdated{};
    }
    // Close the node's previous writer id. The ids before that were closed when it was registered.
    nodes_.Close(*latest_writer_index);
  }
  nodes_.Register(index, registration);
  return Registered{};
}

CommandResult WriterRegistry::RegisterClientWriter(LogIndex index,
                                                   const protocol::RegisterClient& registration) {
  clients_.Register(index, RegisterWriter{.secret = registration.secret});
  return Registered{};
}

std::optional<Outcome> WriterRegistry::Deduplicate(LogIndex index, const Command& command,
                                                   uint64_t operation_hash) {
  return MutableWriterSetFor(command.has_client_write_id)
      .Deduplicate(index, command, operation_hash);
}

void WriterRegistry::StoreOutcome(const Command& command, uint64_t operation_hash,
                                  const Outcome& outcome) {
  MutableWriterSetFor(command.has_client_write_id)
      .StoreOutcome(command.id.name(), operation_hash, outcome);
}

WriteFate WriterRegistry::ResolveFate(LogIndex index, const WriteName& asking_id,
                                      const Fate& fate) {
  // Pick the set that has the writer. A writer id is a log index, so it is in at most one of the
  // two sets.
  WriterSet& writers = nodes_.Find(fate.write_id.writer) != nullptr ? nodes_ : clients_;
  const Writer* writer = writers.Find(fate.write_id.writer);
  if (writer == nullptr || fate.write_id != WithTag(fate.write_id.name(), *writer)) {
    return WriteFate{};
  }
  if (writer->outcomes.IsDropped(fate.write_id.seq) || fate.write_id.name() == asking_id) {
    return WriteFate{};
  }
  const OutcomeTable::StoredOutcome* stored = writer->outcomes.Find(fate.write_id.seq);
  if (stored != nullptr) return FateFromOutcome(stored->outcome);
  // Store the cancellation, so that the write is refused if it arrives later. A closed writer id
  // refuses new writes anyway.
  if (!writer->is_closed) {
    writers.StoreOutcome(fate.write_id.name(), std::nullopt, Outcome{index, Cancelled{}});
  }
  return WriteFate{WriteFate::Kind::kCancelled};
}

void WriterRegistry::BeginSnapshot(LogIndex snapshot_index) {
  nodes_.BeginSnapshot(snapshot_index);
  clients_.BeginSnapshot(snapshot_index);
}

bool WriterRegistry::NextSnapshotParts(SnapshotSlice* slice) {
  return nodes_.NextSnapshotParts(false, slice) && clients_.NextSnapshotParts(true, slice);
}

void WriterRegistry::EndSnapshot() {
  nodes_.EndSnapshot();
  clients_.EndSnapshot();
}

}  // namespace tidemark::kv
