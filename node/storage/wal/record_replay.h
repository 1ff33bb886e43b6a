// Reconstructs a node's state from the records of its log.
#ifndef TIDEMARK_NODE_STORAGE_WAL_RECORD_REPLAY_H_
#define TIDEMARK_NODE_STORAGE_WAL_RECORD_REPLAY_H_

#include <cstdint>
#include <optional>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "node/raft/types.h"
#include "node/server/records.h"

namespace tidemark::storage {

// Whether the entry has forced a new cluster on this node, which is `self` since then. The operator
// has chosen the node's data, so what was recorded against it before counts no more. The entry
// alone decides this: a crash may leave it without the records that were written with it.
bool IsForcedHere(const raft::ConfigurationEntry& entry, const raft::NewIncarnation& self);

// The last entry, or the log's base if there is none after it.
raft::LogPosition LastOf(const server::Recovered& recovered);

// Errors are DataLoss: no node writes this record after the ones before it, so something is missing
// or has been changed. The message says what contradicts what. The only other error is
// FailedPrecondition, if the cluster has reached a level that this program does not know.
class RecordReplay {
 public:
  // An entry, and the stamp of its term as far as the log says. Together they identify the whole
  // log up to the entry, as a session does (protocol/session.h).
  struct Stamped {
    raft::LogPosition at;
    raft::Stamp stamp;
  };

  // Begins a segment. `before` is the position of the last entry, or the log's base, when the
  // segment was created, and `cluster` is the cluster that the log belonged to (zero: none yet).
  // The first segment defines where the log begins.
  absl::Status BeginSegment(const raft::LogPosition& before, ClusterId cluster);
  // Adds the next record. Records must come in the order in which they were written.
  absl::Status Add(const server::Record& record);

  // Takes committed entries up to `last` out of the log, and returns them. More than `kept_bytes`
  // of entries stay. Does nothing until half as many bytes were added since the last time. The
  // caller must apply those after the snapshot.
  std::vector<raft::EntryRef> Release(Index last, uint64_t kept_bytes);
  bool MayRelease(uint64_t kept_bytes) const { return added_bytes_ >= kept_bytes / 2; }
  // Returns the last entry of `snapshot` as the log has it, if the log so far continues the
  // snapshot and is committed up to there.
  std::optional<Stamped> Continues(const std::optional<raft::Snapshot>& snapshot) const;

  struct Result {
    server::Recovered recovered;  // without the snapshot's state
    // The log does not continue the snapshot, so it has been emptied. A LogBase must be recorded
    // before anything is appended to it.
    bool reset = false;
    // The cluster that everything belongs to; zero: none yet. And the clusters that it has
    // replaced, as far as the log still names them.
    ClusterId cluster;
    std::vector<ClusterId> predecessors;
    // The last committed entry that the snapshot covers too, as the log has it. Zeros if the log
    // does not have it.
    Stamped shared;
  };
  // Returns the result, combined with the snapshot on disk. A snapshot that names no cluster may
  // belong to any. To be called once.
  absl::StatusOr<Result> Finish(const std::optional<raft::Snapshot>& snapshot);

  // The last entry on disk, or the log's base.
  raft::LogPosition last() const;
  const raft::HardState& hard_state() const { return recovered_.hard_state; }
  const server::WriterNumber& writer_number() const { return recovered_.writer_number; }
  // From the last commit hint.
  Index noted_commit() const { return recovered_.committed; }
  // The cluster that the log belongs to at its end; zero: none yet.
  ClusterId cluster() const;

 private:
  absl::Status AddRecord(const raft::HardState& hard_state);
  absl::Status AddRecord(const raft::EntryRef& entry);
  absl::Status AddRecord(const server::WriterNumber& number);
  absl::Status AddRecord(const raft::LogBase& base);
  absl::Status AddRecord(const server::Quarantine& quarantine);
  absl::Status AddRecord(const raft::NewIncarnation& new_incarnation);
  absl::Status AddRecord(const server::CommitHint& hint);
  // The cluster that the log belongs to at `index`, as far as the log says; zero: it does not say.
  ClusterId ClusterAt(Index index) const;
  absl::Status CheckPredecessor(const raft::LogPosition& at,
                                const raft::Predecessor& predecessor) const;
  absl::Status CheckCluster(const raft::Snapshot& snapshot) const;
  absl::Status AddRecord(const server::RolledBack& rolled_back);
  absl::Status AddRecord(const server::Removal& removal);
  // The term of the entry at `index`, or nullopt if the log does not say.
  std::optional<Term> TermAt(Index index) const;
  void BeginLogAt(const raft::LogPosition& base);
  Stamped StampedAt(Index index) const;

  server::Recovered recovered_;
  // Where the log begins on disk: its base, unless entries were released.
  raft::LogPosition first_base_;
  // The entries after that which begin a term or are no commands, released or not.
  std::vector<raft::EntryRef> marks_;
  uint64_t added_bytes_ = 0;  // since the last Release
  bool begun_ = false;
  // False after entries from before the base on have been replaced: the term at the base is unknown
  // then.
  bool base_term_known_ = true;
  ClusterId base_cluster_;  // the cluster that the log belongs to at its base
};

}  // namespace tidemark::storage

#endif  // TIDEMARK_NODE_STORAGE_WAL_RECORD_REPLAY_H_
