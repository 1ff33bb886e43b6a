#include "node/raft/snapshot_transfer.h"

#include <algorithm>

#include "common/base/assert.h"

namespace tidemark::raft {

bool SnapshotTransfer::Concerns(const InstallReply& reply) const {
  return reply.last_included == snapshot_.last_included && reply.bytes == snapshot_.bytes &&
         reply.checksum == snapshot_.checksum;
}

uint64_t SnapshotTransfer::Probe() {
  probe_due_ = false;
  // Chunks that are still being read from disk will be sent after this probe, so they do not count
  // as sent.
  const uint64_t sent = reads_.empty() ? next_ : *std::min_element(reads_.begin(), reads_.end());
  ++last_probe_;
  if (probed_.empty() || sent > probed_.back().second) probed_.emplace_back(last_probe_, sent);
  return last_probe_;
}

void SnapshotTransfer::Answered(const InstallReply& reply) {
  TM_ASSERT(Concerns(reply));
  if (reply.offset > snapshot_.bytes || reply.written > reply.offset) return;
  // Detect lost chunks: the peer has answered a probe, but lacks bytes that were sent before that
  // probe. Each probe detects a loss at most once.
  const auto has_arrived = [&](const auto& probe) { return probe.first <= reply.echo.probe; };
  while (probed_.size() > 1 && has_arrived(probed_[1])) probed_.erase(probed_.begin());
  const uint64_t expected = !probed_.empty() && has_arrived(probed_[0]) ? probed_[0].second : 0;
  const bool lost = reply.offset < expected;
  if (!position_known_ || lost || reply.offset > next_) {
    one_at_a_time_ = lost;
    ContinueFrom(reply.offset);
    written_ = reply.written;
  }
  if (reply.written > written_) one_at_a_time_ = false;
  written_ = std::max(written_, reply.written);
}

void SnapshotTransfer::ContinueFrom(uint64_t offset) {
  position_known_ = true;
  next_ = offset;
  probed_.clear();
  reads_.clear();
}

std::optional<SnapshotRead> SnapshotTransfer::NextRead(uint64_t chunk_bytes, uint64_t window) {
  const uint64_t open = chunk_bytes * (one_at_a_time_ ? 1 : window);
  if (!position_known_ || next_ == snapshot_.bytes || next_ - written_ >= open) return std::nullopt;
  SnapshotRead read{snapshot_, next_, std::min(chunk_bytes, snapshot_.bytes - next_)};
  reads_.push_back(next_);
  next_ += read.bytes;
  return read;
}

bool SnapshotTransfer::FinishRead(const SnapshotChunk& chunk) {
  TM_ASSERT(chunk.snapshot == snapshot_);
  const auto found = std::find(reads_.begin(), reads_.end(), chunk.offset);
  if (found == reads_.end()) return false;
  reads_.erase(found);
  sent_bytes_ += chunk.bytes.size();
  return true;
}

void SnapshotTransfer::StartOver() {
  ContinueFrom(0);
  written_ = 0;
  position_known_ = false;
}

}  // namespace tidemark::raft
