// Decides the log size between snapshots, and how much of the log stays in memory, when both scale
// with the size of the state (Options::snapshot_state_percent; docs/internals/durability.md,
// snapshots).
#ifndef TIDEMARK_NODE_SERVER_SNAPSHOT_POLICY_H_
#define TIDEMARK_NODE_SERVER_SNAPSHOT_POLICY_H_

#include <cstdint>

#include "common/base/time.h"
#include "node/kv/state_machine.h"
#include "node/raft/raft.h"
#include "node/server/io.h"
#include "node/server/node_view.h"

namespace tidemark::server {

class SnapshotPolicy {
 public:
  // Records that a snapshot of approximately `state` is on disk.
  void OnSnapshotTaken(const kv::StateMachine& state);
  // Records the disk's free space. Snapshots are taken more often while space is low, and after a
  // full disk until the next snapshot.
  void OnFreeSpaceReport(const NodeView& node, const FreeSpaceReport& free_space);
  // Returns whether disk space is low, and the disk has not recovered from being full.
  bool is_disk_nearly_full() const { return is_disk_nearly_full_; }
  // Records that a snapshot is starting at the applied index.
  void OnSnapshotStarted(const NodeView& node);
  // Checks whether the state has shrunk. Call it after entries were applied, and at deadline().
  void DetectMassDeletion(const NodeView& node);

  // Returns after how many bytes of applied entries a snapshot is due. Zero means never.
  uint64_t ThresholdBytes(const NodeView& node) const;
  // Returns the index up to which the log and the snapshots date from before the state shrank a
  // lot. A new snapshot should replace them.
  Index outdated_index() const { return outdated_index_; }
  raft::LogRetention ComputeRetention(const NodeView& node) const;
  Time deadline() const { return shrink_deadline_; }

 private:
  uint64_t state_bytes_at_snapshot_ = 0;  // zeroed by a full disk
  uint64_t peak_state_bytes_ = 0;         // the state's largest size since it last shrank a lot
  // While the state shrinks, a timer waits for the shrinking to stop. These fields hold the state's
  // size when the timer started, and the timer's deadline.
  uint64_t shrunk_state_bytes_ = 0;
  Time shrink_deadline_ = Time::Never();
  Index outdated_index_;
  // Entries up to this index are not kept for absent peers, because the disk has no space for them.
  Index space_limited_index_;
  bool has_space_report_ = false;
  bool was_disk_full_ = false;  // the disk was full, and no later snapshot has left free space
  bool is_low_on_space_ = false;
  bool is_disk_nearly_full_ = false;
};

}  // namespace tidemark::server

#endif  // TIDEMARK_NODE_SERVER_SNAPSHOT_POLICY_H_
