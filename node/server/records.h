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

// This node's latest registration as a writer (OpenWriter): its number and its random bits.
struct WriterNumber {
  uint64_t number = 0;
  uint64_t bits = 0;
  bool operator==(const WriterNumber&) const = default;
};

// Records that this node can no longer be trusted, even after a restart: its state at `index`
// differed from the majority's, or a leader had a different entry there than the one committed
// here. An index of zero means that nothing is wrong.
struct Quarantine {
  Index index;
  bool operator==(const Quarantine&) const = default;
};

// The log up to `index` was committed and on disk before this record was written. Storage writes it
// from Output::committed. Safety never depends on it.
struct CommitHint {
  Index index;
  bool operator==(const CommitHint&) const = default;
};

// Records that this disk was rolled back: it lacks `lost`, which is an entry that the node had
// acknowledged, or the node's own applied registration as a writer. No node may start on this disk
// again, except with --force-new-cluster. Zeros mean that nothing is wrong.
struct RolledBack {
  raft::LogPosition lost;
  bool operator==(const RolledBack&) const = default;
};

// Records that this node was removed from its cluster, by a configuration that is committed at or
// before `index`. Zero means that the node was not removed.
struct Removal {
  Index index;
  bool operator==(const Removal&) const = default;
};

// A record in the log on disk. An entry replaces everything that the log had at its index and after
// it. A LogBase empties the log.
using Record = std::variant<raft::HardState, raft::EntryRef, WriterNumber, raft::LogBase,
                            Quarantine, raft::NewIncarnation, CommitHint, RolledBack, Removal>;

// Describes the entries between the snapshot and the log's base that storage applied during
// recovery, because there were too many to keep in memory.
struct AppliedEarly {
  uint64_t bytes = 0;                                // the total size of these entries
  std::optional<raft::Configuration> configuration;  // the last configuration among these entries
  // The latest key changes that these entries made; null if there were no entries.
  std::shared_ptr<ChangeHistory> changes;
};

// What a node recovers from its storage: its snapshot, and the result of all its records in order.
struct Recovered {
  raft::NewIncarnation new_incarnation;  // the last such record; zero if there is none
  raft::HardState hard_state;
  std::optional<raft::Snapshot> snapshot;
  std::shared_ptr<kv::StateMachine> machine;  // the state at applied(); null if nothing is applied
  // Where `log` begins. It is past the snapshot only if storage applied entries (`applied_early`).
  raft::LogPosition log_base;
  std::vector<raft::EntryRef> log;  // the entries after log_base
  WriterNumber writer_number;
  Quarantine quarantine;
  Index committed;  // a lower bound of the commit index; not beyond the log's end
  RolledBack rolled_back;
  Removal removal;
  AppliedEarly applied_early;

  Index applied() const {
    return snapshot && snapshot->last_included.index > log_base.index
               ? snapshot->last_included.index
               : log_base.index;
  }
};

}  // namespace tidemark::server

#endif  // TIDEMARK_NODE_SERVER_RECORDS_H_
