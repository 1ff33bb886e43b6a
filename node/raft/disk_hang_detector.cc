#include "node/raft/disk_hang_detector.h"

#include <algorithm>

#include "common/base/assert.h"

namespace tidemark::raft {
namespace {

// How long the leader's disk may lag behind a majority, in election timeouts. A disk may need a
// second now and then to flush a large cache, and an election costs one timeout.
constexpr int64_t kTimeout = 3;
constexpr int64_t kMaxTimeout = 10;

}  // namespace

void DiskWatch::Update(Time now, Index last, Index durable, Index others) {
  TM_ASSERT(durable <= last);
  if (watched_ <= durable) {
    *this = DiskWatch();
    if (durable == last) return;
    watched_ = last;
    since_ = now;
  }
  if (others < watched_) {
    others_have_ = Time::Never();
  } else {
    others_have_ = std::min(others_have_, now);
  }
}

bool DiskWatch::Hangs(Time now, Duration election_timeout) const {
  if (others_have_ == Time::Never()) return false;
  TM_ASSERT(others_have_ >= since_);
  return now - others_have_ >= std::clamp(others_have_ - since_, election_timeout * kTimeout,
                                          election_timeout * kMaxTimeout);
}

}  // namespace tidemark::raft
