// All writers (nodes or clients that number their writes), and their writes' stored results. These
// ensure that a retried write is executed only once (dissertation §6.3). They are replicated state,
// so only the log may influence them.
#ifndef TIDEMARK_NODE_KV_WRITERS_WRITER_REGISTRY_H_
#define TIDEMARK_NODE_KV_WRITERS_WRITER_REGISTRY_H_

#include <cstddef>
#include <cstdint>
#include <optional>

#include "node/kv/snapshot/state_part.h"
#include "node/kv/writers/writer_set.h"
#include "protocol/command.h"

namespace tidemark::kv {

class SnapshotSlice;

// Each limit must be at least 1, and equal on all nodes, because it decides what is evicted from
// the replicated state.
struct WriterLimits {
  // The maximum numbers of writer ids for nodes and for clients. The oldest are evicted first.
  size_t max_node_writers = 1024;
  size_t max_client_writers = 65'536;
  // The maximum number of stored results per writer. The lowest sequence number is dropped first.
  size_t max_outcomes_per_writer = 65'536;
  // The size limit (see OutcomeBytes) for stored write results, applied separately to nodes and to
  // clients. Beyond it, the values that transactions have read are dropped first, oldest first.
  // Then the oldest writer ids are evicted with all their results. If the oldest has just stored a
  // result, it loses only its lowest sequence numbers.
  size_t max_outcome_bytes = size_t{128} << 20;
};

class WriterRegistry {
 public:
  explicit WriterRegistry(const WriterLimits& limits);
  // A copy-on-write fork of `base`, which must outlive it and must not change.
  explicit WriterRegistry(const WriterRegistry* base);

  // Registers log `index` as a node's new writer id, under which the node numbers its writes.
  // `index` must exceed all earlier ones. Closes the earlier ids of the same node incarnation, and
  // returns Registered. If one of them has an equal or higher `number`, the request is outdated:
  // returns RegistrationOutdated and changes nothing. O(writers).
  protocol::CommandResult RegisterNodeWriter(protocol::LogIndex index,
                                             const protocol::RegisterWriter& registration);
  // Registers `index` as a client's writer id. Unlike a node's, it is never closed.
  protocol::CommandResult RegisterClientWriter(protocol::LogIndex index,
                                               const protocol::RegisterClient& registration);

  // Deduplicates `command` by its write id. Returns nullopt if the command may be executed: do so,
  // then call StoreOutcome. Otherwise returns its stored outcome, or a refusal at `index`
  // (SeqReused, WriterClosed or OutcomeForgotten). `operation_hash` is HashOperation of its
  // operation.
  //
  // Also drops the outcomes below id.first_unanswered, unless the id was used for another operation
  // or has the wrong secret.
  std::optional<protocol::Outcome> Deduplicate(protocol::LogIndex index,
                                               const protocol::Command& command,
                                               uint64_t operation_hash);

  // Stores the outcome of `command` for retries, unless executing the command has evicted its write
  // id. REQUIRES: Deduplicate has just returned nullopt for it, and only this command was executed
  // since.
  void StoreOutcome(const protocol::Command& command, uint64_t operation_hash,
                    const protocol::Outcome& outcome);
  // Drops the oldest values that clients' transactions have read, until at most `max_bytes` are
  // left. Their outcomes stay.
  void TrimClientTxnReads(size_t max_bytes) { clients_.TrimTxnReads(max_bytes); }

  // Returns whether the write named by `fate` took effect. If that write has not been applied,
  // cancels it so that it never will be. Returns kUnknown, and cancels nothing, if the write id was
  // evicted or dropped, fails authentication, or equals `asking_id`, the id of the asking command.
  protocol::WriteFate ResolveFate(protocol::LogIndex index, const protocol::WriteName& asking_id,
                                  const protocol::Fate& fate);

  // Begins a snapshot of the writers as of `snapshot_index`, the last applied log index.
  // EndSnapshot ends it, complete or not.
  void BeginSnapshot(protocol::LogIndex snapshot_index);
  bool NextSnapshotParts(SnapshotSlice* slice);  // returns true when there are no more parts
  void EndSnapshot();
  // These load one part of a snapshot; see WriterSet::Restore.
  void Restore(const WriterPart& writer) { MutableWriterSetFor(writer.is_client).Restore(writer); }
  void Restore(bool is_client, protocol::LogIndex writer, const OutcomePart& outcome) {
    MutableWriterSetFor(is_client).Restore(writer, outcome);
  }

  const WriterSet& WriterSetFor(bool is_client) const { return is_client ? clients_ : nodes_; }
  const WriterSet& nodes() const { return nodes_; }
  const WriterSet& clients() const { return clients_; }
  // Returns the writers' part of the state hash. O(1).
  uint64_t Hash(uint64_t seed) const { return clients_.Hash(nodes_.Hash(seed)); }

 private:
  WriterSet& MutableWriterSetFor(bool is_client) { return is_client ? clients_ : nodes_; }

  WriterSet nodes_;
  WriterSet clients_;
};

}  // namespace tidemark::kv

#endif  // TIDEMARK_NODE_KV_WRITERS_WRITER_REGISTRY_H_
