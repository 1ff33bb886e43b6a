#include "node/raft/disk_hang_detector.h"

#include <algorithm>

#include "common/base/assert.h"

namespace tidemark::raft {
namespace {

// How long the leader's disk may lag behind a majority, in election timeouts. A disk may need a
// second now and then to flush a large cache, and an election costs one timeout.
constexpr int64_t kMinLagTimeouts = 3;
constexpr int64_t kMaxLagTimeouts = 10;

}  // namespace

void DiskHangDetector::Update(Time now, Index last_index, Index durable_index,
                              Index majority_index) {
  TM_ASSERT(durable_index <= last_index);
  if (watched_index_ <= durable_index) {
    *this = DiskHangDetector();
    if (durable_index == last_index) return;
    watched_index_ = last_index;
    watched_since_ = now;
  }
  if (majority_index < watched_index_) {
    majority_stored_at_ = Time::Never();
  } else {
    majority_stored_at_ = std::min(majority_stored_at_, now);
  }
}

bool DiskHangDetector::IsHung(Time now, Duration election_timeout) const {
  if (majority_stored_at_ == Time::Never()) return false;
  TM_ASSERT(majority_stored_at_ >= watched_since_);
  return now - majority_stored_at_ >= std::clamp(majority_stored_at_ - watched_since_,
                                                 election_timeout * kMinLagTimeouts,
                                                 election_timeout * kMaxLagTimeouts);
}

}  // namespace tidemark::raft
