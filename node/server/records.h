// What a node writes down and recovers after a crash.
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

// The highest number under which this node has opened a writer, and the random bits of that
// opening.
struct WriterNumber {
  uint64_t number = 0;
  uint64_t bits = 0;
  bool operator==(const WriterNumber&) const = default;
};

// A majority had another state at `index` than this node, or a leader had another entry there than
// the one that is committed here. This node can no longer be trusted, not even after a restart. An
// index of zero means that nothing is wrong.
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

// This storage was rolled back: it lacks `lost`, an entry that the node had acknowledged, or an
// opening of its writer that it had applied. No node may start on it again, except with
// --force-new-cluster. Zeros mean that nothing is wrong.
struct RolledBack {
  raft::LogPosition lost;
  bool operator==(const RolledBack&) const = default;
};

// This incarnation is no member of its cluster any more. The configuration at `index`, which is
// committed, says so. Zero: it was not removed.
struct Removal {
  Index index;
  bool operator==(const Removal&) const = default;
};

// An entry replaces everything that the log had at its index and after it. A LogBase empties the
// log.
using Record = std::variant<raft::HardState, raft::EntryRef, WriterNumber, raft::LogBase,
                            Quarantine, raft::NewIncarnation, CommitHint, RolledBack, Removal>;

// Storage has applied the entries after the snapshot up to the log's base, because there were too
// many to keep in memory.
struct AppliedEarly {
  uint64_t bytes = 0;                                // of these entries
  std::optional<raft::Configuration> configuration;  // the last one among them
  std::shared_ptr<ChangeHistory> changes;            // the latest of theirs; null without entries
};

// What a node recovers from its storage: its snapshot, and the result of all its records in order.
struct Recovered {
  raft::NewIncarnation new_incarnation;  // the last one; zero if there is none
  raft::HardState hard_state;
  std::optional<raft::Snapshot> snapshot;
  std::shared_ptr<kv::StateMachine> machine;  // the state at applied(); null if that is zero
  raft::LogPosition log_base;                 // beyond the snapshot only with applied_early
  std::vector<raft::EntryRef> log;            // the entries after log_base
  WriterNumber writer_number;
  Quarantine quarantine;
  Index committed;  // a lower bound, which is within the log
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
