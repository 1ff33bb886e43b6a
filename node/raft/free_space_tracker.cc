#include "node/raft/free_space_tracker.h"

namespace tidemark::raft {

void FreeSpace::Set(uint64_t sequence, uint64_t bytes, bool full) {
  if (known_ && sequence < sequence_) return;
  known_ = true;
  full_ = full;
  sequence_ = sequence;
  bytes_ = bytes;
  Forget(sequence);
}

void FreeSpace::Use(uint64_t bytes) {
  in_flight_ += bytes;
  used_ += bytes;
}

void FreeSpace::EndStep(uint64_t sequence) {
  if (in_flight_ == 0) return;
  if (steps_.empty() || steps_.back().sequence != sequence) steps_.push_back({sequence, 0});
  steps_.back().bytes += in_flight_;
  in_flight_ = 0;
}

void FreeSpace::Persisted(uint64_t sequence) {
  if (!known_) Forget(sequence);
}

void FreeSpace::Forget(uint64_t sequence) {
  auto step = steps_.begin();
  for (; step != steps_.end() && step->sequence <= sequence; ++step) used_ -= step->bytes;
  steps_.erase(steps_.begin(), step);
}

}  // namespace tidemark::raft
