#include "node/server/writes/forward_window.h"

#include <algorithm>

#include "common/base/assert.h"

namespace tidemark::server {

bool ForwardWindow::IsShort(size_t bytes) {
  constexpr size_t kShort = size_t{4} << 10;
  return bytes <= kShort;
}

// Returns whether another write may be forwarded. Its size is ignored, so that no write is too
// large.
bool ForwardWindow::HasCapacity(const Lane& lane) const {
  return lane.bytes < node_.options().raft.max_uncommitted_bytes;
}

bool ForwardWindow::Admit(uint64_t number, size_t bytes) {
  TM_ASSERT(bytes > 0);  // in Remove, zero means that the write was not admitted
  Lane& lane = LaneOf(bytes);
  if (!HasCapacity(lane)) {
    lane.waiting.insert(number);
    return false;
  }
  if (!lane.waiting.empty()) lane.waiting.erase(number);
  lane.bytes += bytes;
  return true;
}

void ForwardWindow::Remove(uint64_t number, size_t bytes) {
  if (bytes == 0) {
    for (Lane* lane : {&short_, &long_}) {
      if (!lane->waiting.empty()) lane->waiting.erase(number);
    }
    return;
  }
  Lane& lane = LaneOf(bytes);
  TM_ASSERT(lane.bytes >= bytes);
  lane.bytes -= bytes;
}

std::optional<uint64_t> ForwardWindow::Next() const {
  for (const Lane* lane : {&short_, &long_}) {
    if (!lane->waiting.empty() && HasCapacity(*lane)) return *lane->waiting.begin();
  }
  return std::nullopt;
}

Time ForwardWindow::NextRetry(size_t bytes) const {
  // When the window is full, a retry is delayed by this many extra election timeouts.
  constexpr uint64_t kMaxIntervals = 8;
  const uint64_t limit = node_.options().raft.max_uncommitted_bytes;
  const Lane& lane = IsShort(bytes) ? short_ : long_;
  // Delay the retry by one election timeout per this many bytes. Otherwise a long write is resent
  // faster than a slow link carries it, and this node's acknowledgements queue behind the copies.
  constexpr uint64_t kBytesPerInterval = uint64_t{16} << 10;
  const uint64_t more =
      std::min(kMaxIntervals, std::max(lane.bytes * kMaxIntervals / std::max<uint64_t>(limit, 1),
                                       bytes / kBytesPerInterval));
  // The extra intervals use the configured election timeout, and do not grow with the round-trip
  // time. Otherwise a request could expire before its retry.
  return node_.NextRetry() + node_.options().raft.election_timeout_min * static_cast<int64_t>(more);
}

}  // namespace tidemark::server
