#include "node/raft/snapshot_transfer.h"

#include <algorithm>

#include "common/base/assert.h"

namespace tidemark::raft {

bool SnapshotTransfer::IsSameFile(const InstallReply& reply) const {
  return reply.last_included == snapshot_.last_included &&
         reply.file_bytes == snapshot_.file_bytes && reply.checksum == snapshot_.checksum;
}

uint64_t SnapshotTransfer::StartProbe() {
  is_probe_due_ = false;
  // Chunks that are still being read from disk will be sent after this probe, so they do not count
  // as sent.
  const uint64_t sent_offset = pending_read_offsets_.empty()
                                   ? next_read_offset_
                                   : *std::ranges::min_element(pending_read_offsets_);
  ++last_probe_number_;
  if (bytes_before_probes_.empty() || sent_offset > bytes_before_probes_.back().second) {
    bytes_before_probes_.emplace_back(last_probe_number_, sent_offset);
  }
  return last_probe_number_;
}

void SnapshotTransfer::OnReply(const InstallReply& reply) {
  TM_ASSERT(IsSameFile(reply));
  if (reply.next_offset > snapshot_.file_bytes || reply.written_bytes > reply.next_offset) return;
  // Detect lost chunks: the peer has answered a probe, but lacks bytes that were sent before that
  // probe. Each probe detects a loss at most once.
  const auto has_arrived = [&](const auto& probe) {
    return probe.first <= reply.echo.probe_number;
  };
  while (bytes_before_probes_.size() > 1 && has_arrived(bytes_before_probes_[1])) {
    bytes_before_probes_.erase(bytes_before_probes_.begin());
  }
  const uint64_t expected_offset =
      !bytes_before_probes_.empty() && has_arrived(bytes_before_probes_[0])
          ? bytes_before_probes_[0].second
          : 0;
  const bool has_lost_chunks = reply.next_offset < expected_offset;
  if (!is_peer_offset_known_ || has_lost_chunks || reply.next_offset > next_read_offset_) {
    is_window_reduced_ = has_lost_chunks;
    ContinueFrom(reply.next_offset);
    written_bytes_ = reply.written_bytes;
  }
  if (reply.written_bytes > written_bytes_) is_window_reduced_ = false;
  written_bytes_ = std::max(written_bytes_, reply.written_bytes);
}

void SnapshotTransfer::ContinueFrom(uint64_t offset) {
  is_peer_offset_known_ = true;
  next_read_offset_ = offset;
  bytes_before_probes_.clear();
  pending_read_offsets_.clear();
}

std::optional<SnapshotRead> SnapshotTransfer::NextRead(uint64_t chunk_bytes,
                                                       uint64_t max_inflight_chunks) {
  const uint64_t window_bytes = chunk_bytes * (is_window_reduced_ ? 1 : max_inflight_chunks);
  if (!is_peer_offset_known_ || next_read_offset_ == snapshot_.file_bytes ||
      next_read_offset_ - written_bytes_ >= window_bytes) {
    return std::nullopt;
  }
  SnapshotRead read{snapshot_, next_read_offset_,
                    std::min(chunk_bytes, snapshot_.file_bytes - next_read_offset_)};
  pending_read_offsets_.push_back(next_read_offset_);
  next_read_offset_ += read.bytes;
  return read;
}

bool SnapshotTransfer::FinishRead(const SnapshotChunk& chunk) {
  TM_ASSERT(chunk.snapshot == snapshot_);
  const auto pending_offset = std::ranges::find(pending_read_offsets_, chunk.offset);
  if (pending_offset == pending_read_offsets_.end()) return false;
  pending_read_offsets_.erase(pending_offset);
  sent_bytes_ += chunk.bytes.size();
  return true;
}

void SnapshotTransfer::Restart() {
  ContinueFrom(0);
  written_bytes_ = 0;
  is_peer_offset_known_ = false;
}

}  // namespace tidemark::raft
