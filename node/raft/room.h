// How much room the disk has for entries, as far as the disk has said.
#ifndef TIDEMARK_NODE_RAFT_ROOM_H_
#define TIDEMARK_NODE_RAFT_ROOM_H_

#include <cstdint>
#include <vector>

namespace tidemark::raft {

// The room that commands leave free, so that a node whose disk is full can still store the first
// entries of some ten terms. The smallest segment holds this beside the largest entry.
inline constexpr uint64_t kReservedRoom = uint64_t{4} << 10;

// Until Set is called there is always room.
class Room {
 public:
  // After the records of step `sequence` there is room for `bytes` bytes, and if the disk is `full`
  // no more is being made. Has no effect if it comes after the same information about a later step.
  void Set(uint64_t sequence, uint64_t bytes, bool full);
  // Returns whether `bytes` bytes more fit, after everything that was appended since that step.
  bool Has(uint64_t bytes) const { return !known_ || used_ + bytes <= bytes_; }

  bool full() const { return full_; }

  // An entry is appended in the current step. EndStep gives the number of that step.
  void Use(uint64_t bytes);
  void EndStep(uint64_t sequence);
  // Set will not be called for a step before `sequence` any more.
  void Persisted(uint64_t sequence);

 private:
  friend struct StateView;  // raft.h

  struct Step {
    uint64_t sequence = 0;
    uint64_t bytes = 0;
  };

  void Forget(uint64_t sequence);

  bool known_ = false;
  bool full_ = false;
  uint64_t sequence_ = 0;
  uint64_t bytes_ = 0;
  uint64_t in_flight_ = 0;   // in the current step
  uint64_t used_ = 0;        // in steps_ and in the current step
  std::vector<Step> steps_;  // only a few
};

}  // namespace tidemark::raft

#endif  // TIDEMARK_NODE_RAFT_ROOM_H_
