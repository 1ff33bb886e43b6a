#include "node/server/writes/forward_window.h"

#include <algorithm>

#include "common/base/assert.h"

namespace tidemark::server {

bool ForwardWindow::IsSmallWrite(size_t bytes) {
  constexpr size_t kMaxSmallWriteBytes = size_t{4} << 10;
  return bytes <= kMaxSmallWriteBytes;
}

// Returns whether another write may be forwarded. Its size is ignored, so that no write is too
// large.
bool ForwardWindow::HasCapacity(const SizeClass& size_class) const {
  return size_class.inflight_bytes < node_.options().raft.max_uncommitted_bytes;
}

bool ForwardWindow::AdmitOrQueue(uint64_t request_number, size_t bytes) {
  TM_ASSERT(bytes > 0);  // in Remove, zero means that the write was not admitted
  SizeClass& size_class = SizeClassFor(bytes);
  if (!HasCapacity(size_class)) {
    size_class.queued_requests.insert(request_number);
    return false;
  }
  if (!size_class.queued_requests.empty()) size_class.queued_requests.erase(request_number);
  size_class.inflight_bytes += bytes;
  return true;
}

void ForwardWindow::Remove(uint64_t request_number, size_t admitted_bytes) {
  if (admitted_bytes == 0) {
    for (SizeClass* size_class : {&small_writes_, &large_writes_}) {
      if (!size_class->queued_requests.empty()) size_class->queued_requests.erase(request_number);
    }
    return;
  }
  SizeClass& size_class = SizeClassFor(admitted_bytes);
  TM_ASSERT(size_class.inflight_bytes >= admitted_bytes);
  size_class.inflight_bytes -= admitted_bytes;
}

std::optional<uint64_t> ForwardWindow::NextAdmissible() const {
  for (const SizeClass* size_class : {&small_writes_, &large_writes_}) {
    if (!size_class->queued_requests.empty() && HasCapacity(*size_class)) {
      return *size_class->queued_requests.begin();
    }
  }
  return std::nullopt;
}

Time ForwardWindow::NextRetryTime(size_t bytes) const {
  // When the window is full, a retry is delayed by this many extra election timeouts.
  constexpr uint64_t kMaxExtraTimeouts = 8;
  const uint64_t window_bytes = node_.options().raft.max_uncommitted_bytes;
  const SizeClass& size_class = IsSmallWrite(bytes) ? small_writes_ : large_writes_;
  // Delay the retry by one election timeout per this many bytes. Otherwise a long write is resent
  // faster than a slow link carries it, and this node's acknowledgements queue behind the copies.
  constexpr uint64_t kBytesPerExtraTimeout = uint64_t{16} << 10;
  const uint64_t extra_timeouts = std::min(
      kMaxExtraTimeouts,
      std::max(size_class.inflight_bytes * kMaxExtraTimeouts / std::max<uint64_t>(window_bytes, 1),
               bytes / kBytesPerExtraTimeout));
  // The extra intervals use the configured election timeout, and do not grow with the round-trip
  // time. Otherwise a request could expire before its retry.
  return node_.NextRetryTime() +
         node_.options().raft.election_timeout_min * static_cast<int64_t>(extra_timeouts);
}

}  // namespace tidemark::server
