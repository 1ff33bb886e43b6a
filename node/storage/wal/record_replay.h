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

// Whether --force-new-cluster created `entry` on this node, whose identity is `self`. Replaying
// such an entry clears any earlier quarantine, rollback or removal of the node. No separate record
// does that, because a crash could lose it.
bool WasForcedOnThisNode(const raft::ConfigurationEntry& entry, const raft::NewIncarnation& self);

// Returns the position of the last entry, or the position before the log's start if the log is
// empty.
raft::LogPosition LastLogPosition(const server::RecoveredState& recovered);

// Returns DataLoss if a record contradicts the earlier ones, which means that data is missing or
// was changed. The message describes the contradiction. The only other error is FailedPrecondition,
// if the cluster's feature level is too new for this release.
class RecordReplay {
 public:
  // An entry's position and its term's stamp (a random id; zero if unknown). Together they identify
  // the whole log up to that entry, as a session token does (protocol/session.h).
  struct StampedPosition {
    raft::LogPosition position;
    raft::TermStamp stamp;
  };

  // Begins a segment, given the log's last position (`previous_entry`) and its `cluster` (zero:
  // none yet) when the segment was created. The first segment defines where the log begins.
  absl::Status BeginSegment(const raft::LogPosition& previous_entry, ClusterId cluster);
  // Adds the next record. Records must come in the order in which they were written.
  absl::Status ReplayRecord(const server::Record& record);

  // Removes and returns the oldest committed entries up to index `last_index`, as long as more than
  // `resident_bytes` of entries remain. Does nothing unless `resident_bytes / 2` bytes were added
  // since the last attempt. The caller must apply the returned entries that are newer than the
  // snapshot.
  std::vector<raft::EntryRef> ReleaseCommitted(Index last_index, uint64_t resident_bytes);
  bool MayRelease(uint64_t resident_bytes) const {
    return bytes_since_release_ >= resident_bytes / 2;
  }
  // If the log's entry at the snapshot's last index is committed and matches the snapshot, returns
  // its position and stamp (random term id). Otherwise returns nullopt. Without a snapshot, that
  // index is zero.
  std::optional<StampedPosition> MatchSnapshot(const std::optional<raft::Snapshot>& snapshot) const;

  struct ReplayedLog {
    server::RecoveredState recovered;  // without the snapshot's state
    // Whether the log was emptied because it does not continue the snapshot. If so, a LogBase
    // record must be written before anything else is appended.
    bool was_reset = false;
    // The cluster of the log and snapshot (zero if none yet), and the earlier clusters that the log
    // names as replaced.
    ClusterId cluster;
    std::vector<ClusterId> predecessors;
    // The log's last committed entry that the snapshot also covers. Zero if the log does not
    // contain it.
    StampedPosition last_common_entry;
  };
  // Combines the replayed log with `snapshot`, and returns the result. A snapshot without a cluster
  // id matches any cluster. Call this only once.
  absl::StatusOr<ReplayedLog> Finish(const std::optional<raft::Snapshot>& snapshot);

  // The position of the last entry so far, or the position before the log's start if it is empty.
  raft::LogPosition last_position() const;
  const raft::HardState& hard_state() const { return recovered_.hard_state; }
  const server::WriterRegistrationRecord& writer_registration() const {
    return recovered_.writer_registration;
  }
  // The commit index that the log has recorded.
  Index recorded_commit_index() const { return recovered_.commit_index; }
  // Returns the cluster id at the end of the log, or zero if there is none yet.
  ClusterId cluster() const;

 private:
  absl::Status AddRecord(const raft::HardState& hard_state);
  absl::Status AddRecord(const raft::EntryRef& entry);
  absl::Status AddRecord(const server::WriterRegistrationRecord& registration);
  absl::Status AddRecord(const raft::LogBase& base);
  absl::Status AddRecord(const server::QuarantineRecord& quarantine);
  absl::Status AddRecord(const raft::NewIncarnation& new_incarnation);
  absl::Status AddRecord(const server::CommitHint& hint);
  // Returns the cluster that the log belongs to at `index`, or zero if that is unknown.
  ClusterId ClusterAt(Index index) const;
  absl::Status CheckPredecessor(const raft::LogPosition& position,
                                const raft::PredecessorCluster& predecessor) const;
  absl::Status CheckCluster(const raft::Snapshot& snapshot) const;
  absl::Status AddRecord(const server::RollbackRecord& rolled_back);
  absl::Status AddRecord(const server::RemovalRecord& removal);
  // Returns the term of the entry at `index`, or nullopt if it is unknown.
  std::optional<Term> TermAt(Index index) const;
  void BeginLogAt(const raft::LogPosition& base);
  StampedPosition StampedPositionAt(Index index) const;

  server::RecoveredState recovered_;
  // The index and term just before the first entry on disk. ReleaseCommitted advances
  // recovered_.log_base, but not this.
  raft::LogPosition disk_log_base_;
  // The log's entries that begin a term or are not commands, including those that ReleaseCommitted
  // has removed. They give the term and cluster at any index.
  std::vector<raft::EntryRef> boundary_entries_;
  uint64_t bytes_since_release_ = 0;  // bytes of entries added since the last release
  bool has_first_segment_ = false;
  // Whether the term of disk_log_base_ is known. It becomes unknown when a record overwrites an
  // entry that precedes the first entry on disk.
  bool is_base_term_known_ = true;
  ClusterId base_cluster_;  // the log's cluster at disk_log_base_
};

}  // namespace tidemark::storage

#endif  // TIDEMARK_NODE_STORAGE_WAL_RECORD_REPLAY_H_
