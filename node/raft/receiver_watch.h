// Watches a peer that was sent a snapshot until it has caught up by entries. As long as it makes
// progress, the leader keeps the snapshot's file, and the log that the peer needs after it (§7).
#ifndef TIDEMARK_NODE_RAFT_RECEIVER_WATCH_H_
#define TIDEMARK_NODE_RAFT_RECEIVER_WATCH_H_

#include <cstdint>
#include <limits>

#include "common/base/time.h"

namespace tidemark::raft {

class ReceiverWatch {
 public:
  explicit ReceiverWatch(Time now) : advanced_at_(now) {}

  // The peer has written the first `bytes` bytes of a snapshot.
  void Wrote(Time now, uint64_t bytes);
  // The peer has the snapshot, and lacks `bytes` bytes of entries after it. This is progress only
  // if it never lacked less: a peer that takes entries more slowly than they are written makes
  // none.
  void Lacks(Time now, uint64_t bytes);
  // The same if some of them are only on disk, so that their size is not known. That counts as more
  // than any number of bytes in memory.
  void LacksEntries(Time now, uint64_t count) { Lacks(now, uint64_t{1} << 63 | count); }
  // The transfer starts again, with the same snapshot or another one. This is no progress.
  void BeginAgain() { written_ = 0; }
  // The time of the last progress.
  Time advanced_at() const { return advanced_at_; }

 private:
  friend struct StateView;  // raft.h

  Time advanced_at_;
  uint64_t written_ = 0;
  uint64_t min_lacking_ = std::numeric_limits<uint64_t>::max();
};

}  // namespace tidemark::raft

#endif  // TIDEMARK_NODE_RAFT_RECEIVER_WATCH_H_
