// Tracks the progress of a peer that catches up from a snapshot or from entries on disk. While the
// peer makes progress, the leader keeps the snapshot's file and the entries that the peer lacks
// (§7).
#ifndef TIDEMARK_NODE_RAFT_CATCH_UP_TRACKER_H_
#define TIDEMARK_NODE_RAFT_CATCH_UP_TRACKER_H_

#include <cstdint>
#include <limits>

#include "common/base/time.h"

namespace tidemark::raft {

class ReceiverWatch {
 public:
  explicit ReceiverWatch(Time now) : advanced_at_(now) {}

  // The peer has written the first `bytes` bytes of a snapshot.
  void Wrote(Time now, uint64_t bytes);
  // Records that the peer still lacks `bytes` bytes of entries. Only a new minimum counts as
  // progress, so a peer that is slower than the incoming writes makes none.
  void Lacks(Time now, uint64_t bytes);
  // Like Lacks, for `count` missing entries whose size is unknown because some are only on disk.
  // Any such count is treated as more than any number of bytes.
  void LacksEntries(Time now, uint64_t count) { Lacks(now, uint64_t{1} << 63 | count); }
  // The transfer restarts, with the same snapshot or another one. That does not count as progress.
  void BeginAgain() { written_ = 0; }
  // The time of the last progress.
  Time advanced_at() const { return advanced_at_; }

 private:
  friend struct StateView;  // lets verification tools copy and compare nodes

  Time advanced_at_;
  uint64_t written_ = 0;
  uint64_t min_lacking_ = std::numeric_limits<uint64_t>::max();
};

}  // namespace tidemark::raft

#endif  // TIDEMARK_NODE_RAFT_CATCH_UP_TRACKER_H_
