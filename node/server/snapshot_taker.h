// Takes snapshots of this node's own state (Raft paper §7). The disk gets a snapshot in slices and
// asks for each of them, so that the node can do other work in between.
#ifndef TIDEMARK_NODE_SERVER_SNAPSHOT_TAKER_H_
#define TIDEMARK_NODE_SERVER_SNAPSHOT_TAKER_H_

#include <cstddef>
#include <cstdint>
#include <optional>

#include "common/base/time.h"
#include "node/raft/snapshot.h"
#include "node/server/io.h"
#include "node/server/node_view.h"
#include "node/server/ports.h"
#include "node/server/replay_estimate.h"
#include "node/server/snapshot_policy.h"

namespace tidemark::server {

class SnapshotTaker {
 public:
  SnapshotTaker(const NodeView* node, EventPort* event_port)
      : node_(*node), event_port_(*event_port) {}

  // An entry of `bytes` bytes was applied.
  void OnEntryApplied(size_t bytes) { bytes_since_snapshot_ += bytes; }
  // Records that the last applied entry, of size `bytes`, also read or copied `work_bytes` bytes.
  // Replaying the entry would repeat that work, so the next snapshot is due sooner.
  void AddCommandWork(size_t bytes, uint64_t work_bytes);
  // Records that storage applied `bytes` bytes of entries during recovery.
  void OnReplayedAtStart(Time now, uint64_t bytes);
  // Begins a snapshot if one is due or `backup_index` is not zero, and one can begin now.
  // `backup_index` is an index that a backup needs in a snapshot. Call this after applying entries,
  // and at deadline().
  void MaybeBeginSnapshot(kv::StateMachine* state, Index backup_index);
  Time deadline() const;
  // The node's state was loaded from a snapshot.
  void OnSnapshotInstalled();
  void OnFreeSpaceReport(const FreeSpaceReport& free_space);
  raft::LogRetention retention() const { return policy_.ComputeRetention(node_); }

  // needs_disk_priority() returns whether the next snapshot has priority over the log for disk
  // space. last_snapshot_failed() returns whether the last snapshot did not fit on the disk.
  bool needs_disk_priority() const;
  bool last_snapshot_failed() const { return last_snapshot_failed_; }
  // Returns whether the last snapshot failed while the disk still had space for log entries.
  bool failed_with_free_space() const;
  // Reports that the current snapshot file fails its checksum, so that a new one is written.
  void OnSnapshotDamaged();

  void OnSliceAccepted() { is_slice_due_ = is_copying_; }
  // The snapshot is on disk (`snapshot` has its length and checksum), or could not be written
  // (nullopt). Returns true if it is this node's current snapshot from now on.
  bool OnSnapshotWritten(const std::optional<raft::Snapshot>& snapshot);
  // Gives up the snapshot that is being taken, because `state` is about to be replaced.
  void AbandonSnapshot(kv::StateMachine* state);

  // Returns the next slice of the snapshot if one is due. The slice points into the state machine,
  // so this must be the last thing that a step does.
  std::optional<SnapshotSlice> NextSlice(kv::StateMachine* state);

 private:
  bool IsSnapshotDue(Index backup_index) const;

  const NodeView& node_;
  EventPort& event_port_;
  SnapshotPolicy policy_;
  ReplayEstimate replay_estimate_;

  // The bytes of the entries applied since the last snapshot, plus what AddCommandWork() adds.
  uint64_t bytes_since_snapshot_ = 0;
  // The snapshot that is being taken: first the state is copied, then the disk completes the file.
  std::optional<raft::Snapshot> snapshot_in_progress_;
  uint64_t bytes_at_snapshot_start_ = 0;  // bytes_since_snapshot_ when that snapshot began
  bool is_copying_ = false;
  bool is_first_slice_ = false;
  bool is_slice_due_ = false;
  bool must_report_abandoned_ = false;  // true until the disk is told of an abandoned snapshot
  // The number of abandoned snapshots that the disk received completely, and whose SnapshotTaken is
  // still to come.
  uint64_t pending_abandoned_count_ = 0;
  Time retry_at_;  // after a failed snapshot, the earliest time for the next one
  bool last_snapshot_failed_ = false;
  bool is_disk_full_ = false;
  bool was_disk_full_ = false;  // the disk was full at some time since the last snapshot began
  bool is_snapshot_damaged_ = false;
};

}  // namespace tidemark::server

#endif  // TIDEMARK_NODE_SERVER_SNAPSHOT_TAKER_H_
