#include "node/raft/catch_up_tracker.h"

#include "common/base/assert.h"

namespace tidemark::raft {

void ReceiverWatch::Wrote(Time now, uint64_t bytes) {
  TM_ASSERT(now >= advanced_at_);
  min_lacking_ = std::numeric_limits<uint64_t>::max();
  if (bytes <= written_) return;
  written_ = bytes;
  advanced_at_ = now;
}

void ReceiverWatch::Lacks(Time now, uint64_t bytes) {
  TM_ASSERT(now >= advanced_at_);
  if (bytes >= min_lacking_) return;
  min_lacking_ = bytes;
  advanced_at_ = now;
}

}  // namespace tidemark::raft
