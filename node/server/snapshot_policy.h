// Decides the distance between snapshots, and how much of the log stays in memory, when both scale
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

class SnapshotPace {
 public:
  // Records that a snapshot of approximately `state` is on disk.
  void Taken(const kv::StateMachine& state);
  // Records the disk's free space. Snapshots are taken more often while space is scarce, and after
  // a full disk until the next snapshot.
  void DiskHas(const NodeView& node, const FreeSpace& free_space);
  // Returns whether disk space is scarce, and the disk has not recovered from being full.
  bool nearly_full() const { return nearly_full_; }
  // Records that a snapshot is starting at the applied index.
  void Begun(const NodeView& node);
  // Checks whether the state has shrunk. Call it after entries were applied, and at deadline().
  void Watch(const NodeView& node);

  // Returns after how many bytes of applied entries a snapshot is due. Zero means never.
  uint64_t Distance(const NodeView& node) const;
  // Returns the index up to which the log and the snapshots date from before the state shrank a
  // lot. A new snapshot should replace them.
  Index outdated() const { return outdated_; }
  raft::Retention RetentionOf(const NodeView& node) const;
  Time deadline() const { return settled_at_; }

 private:
  uint64_t snapshot_size_ = 0;  // the state's size at the last snapshot; zeroed by a full disk
  uint64_t peak_size_ = 0;      // the state's largest size since it last shrank a lot
  // While the state shrinks, a timer waits for the shrinking to stop. These fields hold the state's
  // size when the timer started, and the timer's deadline.
  uint64_t low_size_ = 0;
  Time settled_at_ = Time::Never();
  Index outdated_;
  // Entries up to this index are not kept for absent peers, because the disk has no space for them.
  Index unaffordable_;
  bool knows_space_ = false;
  bool was_full_ = false;  // the disk was full, and no later snapshot has left free space
  bool scarce_ = false;
  bool nearly_full_ = false;
};

}  // namespace tidemark::server

#endif  // TIDEMARK_NODE_SERVER_SNAPSHOT_POLICY_H_
