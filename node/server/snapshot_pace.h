// How far apart snapshots are, and how much of the log stays in memory, if both follow the size of
// the state (Options::snapshot_state_percent; docs/internals/durability.md, snapshots).
#ifndef TIDEMARK_NODE_SERVER_SNAPSHOT_PACE_H_
#define TIDEMARK_NODE_SERVER_SNAPSHOT_PACE_H_

#include <cstdint>

#include "common/base/time.h"
#include "node/kv/state_machine.h"
#include "node/raft/raft.h"
#include "node/server/io.h"
#include "node/server/node_view.h"

namespace tidemark::server {

class SnapshotPace {
 public:
  // A snapshot of about this state is on disk.
  void Taken(const kv::StateMachine& state);
  // The distance is the least one while room is scarce, and after a full disk until the next
  // snapshot.
  void DiskHas(const NodeView& node, const Room& room);
  // Room is scarce, and the disk has not recovered from being full.
  bool nearly_full() const { return nearly_full_; }
  // A snapshot begins at the applied index.
  void Begun(const NodeView& node);
  // Looks whether the state has shrunk. To be called after entries were applied, and at deadline().
  void Watch(const NodeView& node);

  // After this many bytes of applied entries a snapshot is due. Zero: never.
  uint64_t Distance(const NodeView& node) const;
  // Up to here, log and snapshots are those of a much larger state, and a snapshot is to replace
  // them.
  Index outdated() const { return outdated_; }
  raft::Retention RetentionOf(const NodeView& node) const;
  Time deadline() const { return settled_at_; }

 private:
  uint64_t snapshot_size_ = 0;  // of the state at the last snapshot
  uint64_t peak_size_ = 0;      // since outdated_
  // While the state shrinks: its size when the waiting began, and when that ends.
  uint64_t low_size_ = 0;
  Time settled_at_ = Time::Never();
  Index outdated_;
  Index unaffordable_;  // the disk has no room to keep the log up to here for peers
  bool knows_room_ = false;
  bool was_full_ = false;  // and no snapshot has been written with room to spare since
  bool scarce_ = false;
  bool nearly_full_ = false;
};

}  // namespace tidemark::server

#endif  // TIDEMARK_NODE_SERVER_SNAPSHOT_PACE_H_
