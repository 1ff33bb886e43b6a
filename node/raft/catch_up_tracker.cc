#include "node/raft/catch_up_tracker.h"

#include "common/base/assert.h"

namespace tidemark::raft {

void CatchUpTracker::OnSnapshotBytesWritten(Time now, uint64_t bytes) {
  TM_ASSERT(now >= last_progress_at_);
  min_missing_bytes_ = std::numeric_limits<uint64_t>::max();
  if (bytes <= written_bytes_) return;
  written_bytes_ = bytes;
  last_progress_at_ = now;
}

void CatchUpTracker::UpdateMissingBytes(Time now, uint64_t missing_bytes) {
  TM_ASSERT(now >= last_progress_at_);
  if (missing_bytes >= min_missing_bytes_) return;
  min_missing_bytes_ = missing_bytes;
  last_progress_at_ = now;
}

}  // namespace tidemark::raft
