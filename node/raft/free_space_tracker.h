// Tracks how much disk space is left for log entries, based on the disk's last report.
#ifndef TIDEMARK_NODE_RAFT_FREE_SPACE_TRACKER_H_
#define TIDEMARK_NODE_RAFT_FREE_SPACE_TRACKER_H_

#include <cstdint>
#include <vector>

namespace tidemark::raft {

// The disk space that commands must leave free, so that a node with a full disk can still store the
// first entries of about ten terms. The smallest log segment holds this in addition to the largest
// entry.
inline constexpr uint64_t kReservedDiskBytes = uint64_t{4} << 10;

// Until SetFreeBytes is called, space is unlimited.
class FreeSpaceTracker {
 public:
  // Records that `bytes` bytes are free after the records of batch `batch_number`. `is_full` means
  // that the disk is full, so the log cannot grow beyond those bytes. The call is ignored if a
  // later batch was already reported.
  void SetFreeBytes(uint64_t batch_number, uint64_t bytes, bool is_full);
  // Returns whether `bytes` more bytes fit, counting all that was appended since the last report.
  bool HasSpaceFor(uint64_t bytes) const {
    return !has_report_ || bytes_since_report_ + bytes <= reported_free_bytes_;
  }

  bool is_disk_full() const { return is_disk_full_; }

  // RecordAppend() records `bytes` appended in the current batch. EndBatch() gives that batch its
  // number.
  void RecordAppend(uint64_t bytes);
  void EndBatch(uint64_t batch_number);
  // Batch `batch_number` is on disk, so SetFreeBytes will not be called for an earlier batch.
  void OnPersisted(uint64_t batch_number);

 private:
  friend struct StateView;  // lets verification tools copy and compare nodes

  struct Batch {
    uint64_t batch_number = 0;
    uint64_t bytes = 0;
  };

  void DropBatchesUpTo(uint64_t batch_number);

  bool has_report_ = false;
  bool is_disk_full_ = false;
  uint64_t reported_batch_number_ = 0;
  uint64_t reported_free_bytes_ = 0;
  uint64_t current_batch_bytes_ = 0;
  uint64_t bytes_since_report_ = 0;  // bytes appended in batches_ and in the current batch
  std::vector<Batch> batches_;       // the few batches since the last report
};

}  // namespace tidemark::raft

#endif  // TIDEMARK_NODE_RAFT_FREE_SPACE_TRACKER_H_
