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
  SnapshotTaker(const NodeView* node, EventPort* events) : node_(*node), events_(*events) {}

  // An entry of `bytes` bytes was applied.
  void Applied(size_t bytes) { applied_bytes_ += bytes; }
  // Records that the last applied entry, of size `bytes`, also read or copied `work` bytes.
  // Replaying the entry would repeat that work, so the next snapshot is due sooner.
  void Worked(size_t bytes, uint64_t work);
  // Records that storage applied `bytes` bytes of entries during recovery.
  void AppliedAtStart(Time now, uint64_t bytes);
  // Begins a snapshot if one is due or `wanted` is not zero, and one can begin now. `wanted` is an
  // index that a backup needs in a snapshot. Call this after applying entries, and at deadline().
  void Advanced(kv::StateMachine* state, Index wanted);
  Time deadline() const;
  // The node's state was loaded from a snapshot.
  void Replaced();
  void DiskHas(const FreeSpace& free_space);
  raft::Retention retention() const { return pace_.RetentionOf(node_); }

  // needs_space() returns whether the next snapshot has priority over the log for disk space.
  // failed() returns whether the last snapshot did not fit on the disk.
  bool needs_space() const;
  bool failed() const { return failed_; }
  // Returns whether the last snapshot failed while the disk still had space for log entries.
  bool failed_with_free_space() const;
  // Reports that the current snapshot file fails its checksum, so that a new one is written.
  void Damaged();

  // The disk has accepted the last slice.
  void SliceAccepted() { slice_due_ = copying_; }
  // The snapshot is on disk (`snapshot` has its length and checksum), or could not be written
  // (nullopt). Returns true if it is this node's current snapshot from now on.
  bool Written(const std::optional<raft::Snapshot>& snapshot);
  // Gives up the snapshot that is being taken, because `state` is about to be replaced.
  void Abandon(kv::StateMachine* state);

  // Returns the next slice of the snapshot if one is due. The slice points into the state machine,
  // so this must be the last thing that a step does.
  std::optional<StateSlice> NextSlice(kv::StateMachine* state);

 private:
  bool Due(Index wanted) const;

  const NodeView& node_;
  EventPort& events_;
  SnapshotPace pace_;
  ReplayEstimate replay_;

  // The bytes of the entries applied since the last snapshot, plus what Worked() adds.
  uint64_t applied_bytes_ = 0;
  // The snapshot that is being taken: first the state is copied, then the disk completes the file.
  std::optional<raft::Snapshot> taking_;
  uint64_t taking_bytes_ = 0;  // applied_bytes_ when that snapshot began
  bool copying_ = false;
  bool first_ = false;
  bool slice_due_ = false;
  bool abandoned_ = false;  // a snapshot was abandoned, and the disk has not been told yet
  // The number of abandoned snapshots that the disk received completely, and whose SnapshotTaken is
  // still to come.
  uint64_t unanswered_ = 0;
  Time not_before_;  // after a failed snapshot, the earliest time for the next one
  bool failed_ = false;
  bool disk_full_ = false;
  bool met_full_disk_ = false;  // the disk was full at some time since the last snapshot began
  bool damaged_ = false;
};

}  // namespace tidemark::server

#endif  // TIDEMARK_NODE_SERVER_SNAPSHOT_TAKER_H_
