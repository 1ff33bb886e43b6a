// Tracks how much disk space is left for log entries, based on the disk's last report.
#ifndef TIDEMARK_NODE_RAFT_FREE_SPACE_TRACKER_H_
#define TIDEMARK_NODE_RAFT_FREE_SPACE_TRACKER_H_

#include <cstdint>
#include <vector>

namespace tidemark::raft {

// The disk space that commands must leave free, so that a node with a full disk can still store the
// first entries of about ten terms. The smallest log segment holds this in addition to the largest
// entry.
inline constexpr uint64_t kReservedSpace = uint64_t{4} << 10;

// Until Set is called, space is unlimited.
class FreeSpace {
 public:
  // Records that `bytes` bytes are free after the records of step `sequence`. `full` means that the
  // disk is full, so the log cannot grow beyond those bytes. The call is ignored if a later step
  // was already reported.
  void Set(uint64_t sequence, uint64_t bytes, bool full);
  // Returns whether `bytes` more bytes fit, counting all that was appended since the last report.
  bool Has(uint64_t bytes) const { return !known_ || used_ + bytes <= bytes_; }

  bool full() const { return full_; }

  // Use() records `bytes` appended in the current step. EndStep() gives that step its number.
  void Use(uint64_t bytes);
  void EndStep(uint64_t sequence);
  // Step `sequence` is on disk, so Set will not be called for an earlier step.
  void Persisted(uint64_t sequence);

 private:
  friend struct StateView;  // lets verification tools copy and compare nodes

  struct Step {
    uint64_t sequence = 0;
    uint64_t bytes = 0;
  };

  void Forget(uint64_t sequence);

  bool known_ = false;
  bool full_ = false;
  uint64_t sequence_ = 0;
  uint64_t bytes_ = 0;
  uint64_t in_flight_ = 0;   // bytes appended in the current step
  uint64_t used_ = 0;        // bytes appended in steps_ and in the current step
  std::vector<Step> steps_;  // the few steps since the last report
};

}  // namespace tidemark::raft

#endif  // TIDEMARK_NODE_RAFT_FREE_SPACE_TRACKER_H_
