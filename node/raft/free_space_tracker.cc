#include "node/raft/free_space_tracker.h"

namespace tidemark::raft {

void FreeSpaceTracker::SetFreeBytes(uint64_t batch_number, uint64_t bytes, bool is_full) {
  if (has_report_ && batch_number < reported_batch_number_) return;
  has_report_ = true;
  is_disk_full_ = is_full;
  reported_batch_number_ = batch_number;
  reported_free_bytes_ = bytes;
  DropBatchesUpTo(batch_number);
}

void FreeSpaceTracker::RecordAppend(uint64_t bytes) {
  current_batch_bytes_ += bytes;
  bytes_since_report_ += bytes;
}

void FreeSpaceTracker::EndBatch(uint64_t batch_number) {
  if (current_batch_bytes_ == 0) return;
  if (batches_.empty() || batches_.back().batch_number != batch_number) {
    batches_.push_back({batch_number, 0});
  }
  batches_.back().bytes += current_batch_bytes_;
  current_batch_bytes_ = 0;
}

void FreeSpaceTracker::OnPersisted(uint64_t batch_number) {
  if (!has_report_) DropBatchesUpTo(batch_number);
}

void FreeSpaceTracker::DropBatchesUpTo(uint64_t batch_number) {
  auto batch = batches_.begin();
  for (; batch != batches_.end() && batch->batch_number <= batch_number; ++batch) {
    bytes_since_report_ -= batch->bytes;
  }
  batches_.erase(batches_.begin(), batch);
}

}  // namespace tidemark::raft
