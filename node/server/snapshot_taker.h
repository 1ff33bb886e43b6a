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
#include "node/server/snapshot_pace.h"

namespace tidemark::server {

class SnapshotTaker {
 public:
  SnapshotTaker(const NodeView* node, EventPort* events) : node_(*node), events_(*events) {}

  // An entry of `bytes` bytes was applied.
  void Applied(size_t bytes) { applied_bytes_ += bytes; }
  // That entry has also read or copied this many bytes, as each replay of it will.
  void Worked(size_t bytes, uint64_t work);
  // Storage has applied entries of this many bytes before the node began.
  void AppliedAtStart(Time now, uint64_t bytes);
  // Call this after everything committed is applied, and at deadline(). Begins a snapshot if one is
  // due, or if a backup has `wanted` an index that the last one lacks.
  void Advanced(kv::StateMachine* state, Index wanted);
  Time deadline() const;
  // The node's state was loaded from a snapshot.
  void Replaced();
  void DiskHas(const Room& room);
  raft::Retention retention() const { return pace_.RetentionOf(node_); }

  // Whether the next snapshot must get the disk's space before the log does, and whether the last
  // one has found too little.
  bool needs_space() const;
  bool failed() const { return failed_; }
  // Whether it has failed although the disk was at no time too full for the log.
  bool failed_with_free_space() const;
  // The file of the current snapshot does not have its checksum any more, and is written again.
  void Damaged();

  // The disk has accepted the last slice.
  void SliceAccepted() { slice_due_ = copying_; }
  // The snapshot is on disk (`snapshot` has its length and checksum), or could not be written
  // (nullopt). Returns true if it is this node's current snapshot from now on.
  bool Written(const std::optional<raft::Snapshot>& snapshot);
  // Gives up the snapshot that is being taken, because `state` is about to be replaced.
  void Abandon(kv::StateMachine* state);

  // Returns the next slice if one is due. It refers to data of the state machine, so this must be
  // the last thing that a step does.
  std::optional<StateSlice> NextSlice(kv::StateMachine* state);

 private:
  bool Due(Index wanted) const;

  const NodeView& node_;
  EventPort& events_;
  SnapshotPace pace_;
  ReplayEstimate replay_;

  // The bytes of the entries applied since the last snapshot.
  uint64_t applied_bytes_ = 0;
  // The snapshot that is being taken: first the state is copied, then the disk completes the file.
  std::optional<raft::Snapshot> taking_;
  uint64_t taking_bytes_ = 0;  // applied_bytes_ when it began
  bool copying_ = false;
  bool first_ = false;
  bool slice_due_ = false;
  bool abandoned_ = false;  // the disk does not know it yet
  // How many abandoned snapshots the disk has got completely and not answered yet.
  uint64_t unanswered_ = 0;
  Time not_before_;  // when the next one may begin, after one that failed
  bool failed_ = false;
  bool disk_full_ = false;
  bool met_full_disk_ = false;  // since the last snapshot began
  bool damaged_ = false;
};

}  // namespace tidemark::server

#endif  // TIDEMARK_NODE_SERVER_SNAPSHOT_TAKER_H_
