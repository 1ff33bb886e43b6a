// Tracks the progress of a peer that catches up from a snapshot or from entries on disk. While the
// peer makes progress, the leader keeps the snapshot's file and the entries that the peer lacks
// (§7).
#ifndef TIDEMARK_NODE_RAFT_CATCH_UP_TRACKER_H_
#define TIDEMARK_NODE_RAFT_CATCH_UP_TRACKER_H_

#include <cstdint>
#include <limits>

#include "common/base/time.h"

namespace tidemark::raft {

class CatchUpTracker {
 public:
  explicit CatchUpTracker(Time now) : last_progress_at_(now) {}

  // The peer has written the first `bytes` bytes of a snapshot.
  void OnSnapshotBytesWritten(Time now, uint64_t bytes);
  // Records that the peer still lacks `missing_bytes` bytes of entries. Only a new minimum counts
  // as progress, so a peer that is slower than the incoming writes makes none.
  void UpdateMissingBytes(Time now, uint64_t missing_bytes);
  // Like UpdateMissingBytes, for `missing_count` missing entries whose size is unknown because some
  // are only on disk. Any such count is treated as more than any number of bytes.
  void UpdateMissingEntries(Time now, uint64_t missing_count) {
    UpdateMissingBytes(now, uint64_t{1} << 63 | missing_count);
  }
  // The transfer restarts, with the same snapshot or another one. That does not count as progress.
  void OnTransferRestarted() { written_bytes_ = 0; }
  Time last_progress_at() const { return last_progress_at_; }

 private:
  friend struct StateView;  // lets verification tools copy and compare nodes

  Time last_progress_at_;
  uint64_t written_bytes_ = 0;
  uint64_t min_missing_bytes_ = std::numeric_limits<uint64_t>::max();
};

}  // namespace tidemark::raft

#endif  // TIDEMARK_NODE_RAFT_CATCH_UP_TRACKER_H_
