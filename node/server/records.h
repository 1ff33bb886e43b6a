// The records that a node writes to disk, and what it recovers from them after a crash.
#ifndef TIDEMARK_NODE_SERVER_RECORDS_H_
#define TIDEMARK_NODE_SERVER_RECORDS_H_

#include <cstdint>
#include <memory>
#include <optional>
#include <variant>
#include <vector>

#include "node/raft/snapshot.h"
#include "node/raft/types.h"

namespace tidemark::kv {
class StateMachine;
}

namespace tidemark::server {

class ChangeHistory;

// This node's latest registration as a writer (RegisterWriter): its number and its secret.
struct WriterRegistrationRecord {
  uint64_t number = 0;
  uint64_t secret = 0;
  bool operator==(const WriterRegistrationRecord&) const = default;
};

// Records that this node can no longer be trusted, even after a restart: its state at `index`
// differed from the majority's, or a leader had a different entry there than the one committed
// here. An index of zero means that nothing is wrong.
struct QuarantineRecord {
  Index index;
  bool operator==(const QuarantineRecord&) const = default;
};

// The log up to `index` was committed and on disk before this record was written. Storage writes it
// from Output::durable_commit_index. Safety never depends on it.
struct CommitHint {
  Index index;
  bool operator==(const CommitHint&) const = default;
};

// Records that this disk was rolled back: it lacks `lost_entry`, which is an entry that the node
// had acknowledged, or the node's own applied registration as a writer. No node may start on this
// disk again, except with --force-new-cluster. Zeros mean that nothing is wrong.
struct RollbackRecord {
  raft::LogPosition lost_entry;
  bool operator==(const RollbackRecord&) const = default;
};

// Records that this node was removed from its cluster, by a configuration that is committed at or
// before `index`. Zero means that the node was not removed.
struct RemovalRecord {
  Index index;
  bool operator==(const RemovalRecord&) const = default;
};

// A record in the log on disk. An entry replaces everything that the log had at its index and after
// it. A LogBase empties the log.
using Record =
    std::variant<raft::HardState, raft::EntryRef, WriterRegistrationRecord, raft::LogBase,
                 QuarantineRecord, raft::NewIncarnation, CommitHint, RollbackRecord, RemovalRecord>;

// Describes the entries between the snapshot and the log's base that storage applied during
// recovery, because there were too many to keep in memory.
struct AppliedDuringRecovery {
  uint64_t bytes = 0;                                // the total size of these entries
  std::optional<raft::Configuration> configuration;  // the last configuration among these entries
  // The latest key changes that these entries made; null if there were no entries.
  std::shared_ptr<ChangeHistory> changes;
};

// What a node recovers from its storage: its snapshot, and the result of all its records in order.
struct RecoveredState {
  raft::NewIncarnation new_incarnation;  // the last such record; zero if there is none
  raft::HardState hard_state;
  std::optional<raft::Snapshot> snapshot;
  // The state at applied_index(); null if nothing is applied.
  std::shared_ptr<kv::StateMachine> machine;
  // Where `log` begins. It is past the snapshot only if storage applied entries
  // (`applied_during_recovery`).
  raft::LogPosition log_base;
  std::vector<raft::EntryRef> log;  // the entries after log_base
  WriterRegistrationRecord writer_registration;
  QuarantineRecord quarantine;
  Index commit_index;  // a lower bound of the commit index; not beyond the log's end
  RollbackRecord rolled_back;
  RemovalRecord removal;
  AppliedDuringRecovery applied_during_recovery;

  Index applied_index() const {
    return snapshot && snapshot->last_included.index > log_base.index
               ? snapshot->last_included.index
               : log_base.index;
  }
};

}  // namespace tidemark::server

#endif  // TIDEMARK_NODE_SERVER_RECORDS_H_
