// Estimates how long the next start would replay the log, and says when a snapshot should shorten
// that (docs/internals/durability.md, when one is taken).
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
  void Applied(const NodeView& node, size_t bytes);
  // The start has replayed `bytes` bytes of the log, and the next one would do so again.
  void AppliedAtStart(const NodeView& node, Time now, uint64_t bytes);
  // A snapshot replaces the entries so far.
  void Reset() { replay_ns_ = 0; }
  // From when on a snapshot is due, unless more keys change. Never if the replay is short.
  Time DueAt(const NodeView& node) const;

 private:
  uint64_t replay_ns_ = 0;
  Time first_applied_at_;  // of the entries in replay_ns_
  Time changed_at_;
};

}  // namespace tidemark::server

#endif  // TIDEMARK_NODE_SERVER_REPLAY_ESTIMATE_H_
