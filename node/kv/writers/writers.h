// All writers, and the outcomes of their writes. They ensure that a write that is proposed
// repeatedly is executed only once (dissertation §6.3). They are part of the replicated state, so
// only the log may influence them.
#ifndef TIDEMARK_NODE_KV_WRITERS_WRITERS_H_
#define TIDEMARK_NODE_KV_WRITERS_WRITERS_H_

#include <cstddef>
#include <cstdint>
#include <optional>

#include "node/kv/snapshot/state_part.h"
#include "node/kv/writers/writer_set.h"
#include "protocol/command.h"

namespace tidemark::kv {

class Slice;

// Each must be at least 1, and the same on every node, because they decide what is forgotten.
struct WriterLimits {
  // How many writers of nodes and of clients are remembered. Those with the lowest index are
  // forgotten first.
  size_t max_writers = 1024;
  size_t max_clients = 65'536;
  // How many outcomes a writer keeps. The lowest seq is dropped first.
  size_t max_outcomes = 65'536;
  // How many bytes (OutcomeBytes) the outcomes of all nodes' writers may take, and those of all
  // clients' writers. Beyond that, what the oldest transactions have read is dropped first. If
  // there is nothing of that left, the oldest writer is forgotten. If the oldest writer is the one
  // that has just received an outcome, its lowest seqs are dropped instead.
  size_t max_outcome_bytes = size_t{128} << 20;
};

class Writers {
 public:
  explicit Writers(const WriterLimits& limits);
  // A copy-on-write fork of `base`, which must outlive it and must not change.
  explicit Writers(const Writers* base);

  // Applies a node's opening at `index`, which must be higher than those of all earlier ones.
  // Returns Opened, and closes the earlier writers of the same node and incarnation. Returns
  // OpeningVoid and changes nothing if one of these that is still remembered has an equal or higher
  // number. O(writers).
  protocol::Result Open(protocol::LogIndex index, const protocol::OpenWriter& opening);
  // Opens a client's writer, whose name is `index`. Such a writer is never closed.
  protocol::Result OpenClient(protocol::LogIndex index, const protocol::OpenClient& opening);

  // Decides by its id whether `command` may be executed; `operation_hash` is HashOperation of its
  // operation. Returns nullopt if so: execute it, then call Remember. Returns the kept outcome if
  // there is one. Otherwise returns the reason (SeqReused, WriterClosed or
  // OutcomeForgotten), with `index` as its place. Drops all outcomes below id.first_unanswered,
  // unless the id belongs to another operation or has the wrong key; in these cases nothing
  // changes.
  std::optional<protocol::Outcome> Lookup(protocol::LogIndex index,
                                          const protocol::Command& command,
                                          uint64_t operation_hash);

  // Keeps the outcome of `command`. REQUIRES: Lookup has just returned nullopt for it, and since
  // then the command has been executed and nothing else. If the execution itself used up the room
  // for this id, nothing is kept.
  void Remember(const protocol::Command& command, uint64_t operation_hash,
                const protocol::Outcome& outcome);
  // Drops the oldest values that clients' transactions have read, until at most `bytes` are left.
  // Their outcomes stay.
  void DropClientsReadsBeyond(size_t bytes) { clients_.DropReadsBeyond(bytes); }

  // Answers `fate`. If the write that it asks for has not arrived, the write is cancelled. `own` is
  // the name of the command that asks. If that command asks for itself, or the tag does not match
  // the name, the answer is kUnknown and nothing is cancelled.
  protocol::Fated Decide(protocol::LogIndex index, const protocol::WriteName& own,
                         const protocol::Fate& fate);

  // Begins a copy of the current writers, as StateMachine::BeginCopy does. EndCopy ends it,
  // complete or not. `frozen` is the last applied log index.
  void BeginCopy(protocol::LogIndex frozen);
  bool NextParts(Slice* slice);  // returns true when there are no more parts
  void EndCopy();
  // Work as in WriterSet.
  void Restore(const WriterPart& writer) { Set(writer.client).Restore(writer); }
  void Restore(bool client, protocol::LogIndex writer, const OutcomePart& outcome) {
    Set(client).Restore(writer, outcome);
  }

  const WriterSet& Of(bool client) const { return client ? clients_ : nodes_; }
  const WriterSet& nodes() const { return nodes_; }
  const WriterSet& clients() const { return clients_; }
  // Included in the hash of the state; depends on the state only. O(1).
  uint64_t Hash(uint64_t seed) const { return clients_.Hash(nodes_.Hash(seed)); }

 private:
  WriterSet& Set(bool client) { return client ? clients_ : nodes_; }

  WriterSet nodes_;
  WriterSet clients_;
};

}  // namespace tidemark::kv

#endif  // TIDEMARK_NODE_KV_WRITERS_WRITERS_H_
