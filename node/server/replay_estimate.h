// Estimates how long the next start would take to replay the log, and decides when a snapshot
// should shorten that time (docs/internals/durability.md, when one is taken).
#ifndef TIDEMARK_NODE_SERVER_REPLAY_ESTIMATE_H_
#define TIDEMARK_NODE_SERVER_REPLAY_ESTIMATE_H_

#include <cstddef>
#include <cstdint>

#include "common/base/time.h"
#include "node/server/node_view.h"

namespace tidemark::server {

class ReplayEstimate {
 public:
  // A command of `bytes` bytes was applied to the node's state.
  void OnCommandApplied(const NodeView& node, size_t bytes);
  // Records that this start replayed `bytes` bytes of the log, which the next start would replay
  // again.
  void OnReplayedAtStart(const NodeView& node, Time now, uint64_t bytes);
  // Resets the estimate, because a snapshot replaces the entries applied so far.
  void Reset() { replay_time_ns_ = 0; }
  // Returns when a snapshot becomes due if no more keys change; Time::Never() if none is
  // worthwhile.
  Time SnapshotDueAt(const NodeView& node) const;

 private:
  uint64_t replay_time_ns_ = 0;
  Time first_applied_at_;  // when the first entry counted in replay_time_ns_ was applied
  Time last_key_change_at_;
};

}  // namespace tidemark::server

#endif  // TIDEMARK_NODE_SERVER_REPLAY_ESTIMATE_H_
