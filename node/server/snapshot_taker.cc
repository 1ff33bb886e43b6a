#include "node/server/snapshot_taker.h"

#include <algorithm>
#include <utility>

#include "common/base/assert.h"

namespace tidemark::server {
namespace {

// The size of one slice of a snapshot. Copying it takes a few hundred microseconds, which is the
// longest that a snapshot delays requests.
constexpr size_t kSliceBytes = size_t{64} << 10;
// How long to wait before the state is copied again after the disk was full.
constexpr Duration kRetryDelay = Duration::Millis(1'000);
// Copying this many bytes takes as long as replaying one byte of ordinary entries.
constexpr uint64_t kCopiedBytesPerReplayedByte = 16;

}  // namespace

void SnapshotTaker::AddCommandWork(size_t bytes, uint64_t work_bytes) {
  if (!node_.options().snapshot_state_percent) return;
  bytes_since_snapshot_ +=
      std::max<uint64_t>(work_bytes / kCopiedBytesPerReplayedByte, bytes) - bytes;
  replay_estimate_.OnCommandApplied(node_, bytes);
}

void SnapshotTaker::OnReplayedAtStart(Time now, uint64_t bytes) {
  bytes_since_snapshot_ += bytes;
  if (bytes > 0 && node_.options().snapshot_state_percent) {
    replay_estimate_.OnReplayedAtStart(node_, now, bytes);
  }
}

void SnapshotTaker::OnSnapshotInstalled() {
  policy_.OnSnapshotTaken(node_.state());
  last_snapshot_failed_ = false;
}

void SnapshotTaker::OnFreeSpaceReport(const FreeSpaceReport& free_space) {
  is_disk_full_ = free_space.is_full;
  was_disk_full_ |= free_space.is_full;
  policy_.OnFreeSpaceReport(node_, free_space);
}

bool SnapshotTaker::failed_with_free_space() const {
  return last_snapshot_failed_ && !was_disk_full_;
}

bool SnapshotTaker::needs_disk_priority() const {
  if (!policy_.is_disk_nearly_full()) return false;
  const uint64_t threshold_bytes = policy_.ThresholdBytes(node_);
  return threshold_bytes > 0 && bytes_since_snapshot_ >= threshold_bytes;
}

Time SnapshotTaker::deadline() const {
  const bool is_retry_pending = retry_at_ > node_.now() && needs_disk_priority();
  const Time replay_due_at = replay_estimate_.SnapshotDueAt(node_);
  return std::min({policy_.deadline(), is_retry_pending ? retry_at_ : Time::Never(),
                   replay_due_at > node_.now() ? replay_due_at : Time::Never()});
}

void SnapshotTaker::OnSnapshotDamaged() {
  if (std::exchange(is_snapshot_damaged_, true)) return;
  event_port_.Report(OwnSnapshotDamaged{node_.raft().snapshot_index()});
}

bool SnapshotTaker::IsSnapshotDue(Index backup_index) const {
  const uint64_t threshold_bytes = policy_.ThresholdBytes(node_);
  const raft::Raft& raft = node_.raft();
  const bool is_requested = backup_index || raft.required_snapshot_index() ||
                            policy_.outdated_index() > raft.snapshot_index();
  const bool is_needed = is_snapshot_damaged_ || is_requested ||
                         (threshold_bytes > 0 && bytes_since_snapshot_ >= threshold_bytes) ||
                         replay_estimate_.SnapshotDueAt(node_) <= node_.now();
  return is_needed && !snapshot_in_progress_ && node_.now() >= retry_at_ &&
         !node_.raft().is_quarantined() && node_.has_keys();
}

void SnapshotTaker::MaybeBeginSnapshot(kv::StateMachine* state, Index backup_index) {
  policy_.DetectMassDeletion(node_);
  if (!IsSnapshotDue(backup_index)) return;
  TM_ASSERT(!is_copying_);
  const raft::Log& log = node_.log();
  const Index applied_index = node_.applied_index();
  const raft::Configuration* configuration = log.ConfigurationAt(applied_index);
  // The log of a faulty peer may lack a configuration. Such a log is not compacted.
  if (configuration == nullptr) return;
  snapshot_in_progress_ = raft::Snapshot{
      .last_included = {log.TermAt(applied_index), applied_index}, .configuration = *configuration};
  bytes_at_snapshot_start_ = bytes_since_snapshot_;
  was_disk_full_ = is_disk_full_;
  policy_.OnSnapshotStarted(node_);
  replay_estimate_.Reset();
  state->BeginSnapshot();
  is_copying_ = is_first_slice_ = is_slice_due_ = true;
}

std::optional<SnapshotSlice> SnapshotTaker::NextSlice(kv::StateMachine* state) {
  if (must_report_abandoned_) {
    must_report_abandoned_ = false;
    return SnapshotSlice{.is_abandoned = true};
  }
  if (!is_slice_due_) return std::nullopt;
  is_slice_due_ = false;
  TM_ASSERT(snapshot_in_progress_);
  TM_ASSERT(is_copying_);
  SnapshotSlice slice{.snapshot = *snapshot_in_progress_,
                      .is_first = std::exchange(is_first_slice_, false)};
  is_copying_ = state->NextSnapshotParts(kSliceBytes, &slice.parts);
  TM_ASSERT(!is_copying_ || !slice.parts.empty());
  slice.is_last = !is_copying_;
  return slice;
}

bool SnapshotTaker::OnSnapshotWritten(const std::optional<raft::Snapshot>& snapshot) {
  // The disk replies in order, so while abandoned snapshots are unanswered, this result belongs to
  // one of them.
  if (pending_abandoned_count_ > 0) {
    --pending_abandoned_count_;
    return false;
  }
  if (!snapshot_in_progress_ || is_copying_) return false;
  snapshot_in_progress_.reset();
  last_snapshot_failed_ = !snapshot;
  if (!snapshot) {
    retry_at_ = node_.now() + kRetryDelay;
    event_port_.Report(SnapshotNotWritten{});
    return false;
  }
  TM_ASSERT(bytes_since_snapshot_ >= bytes_at_snapshot_start_);
  bytes_since_snapshot_ -= bytes_at_snapshot_start_;
  is_snapshot_damaged_ = false;
  policy_.OnSnapshotTaken(node_.state());
  return true;
}

void SnapshotTaker::AbandonSnapshot(kv::StateMachine* state) {
  bytes_since_snapshot_ = 0;
  replay_estimate_.Reset();
  if (!snapshot_in_progress_) return;
  if (is_copying_) {
    state->AbandonSnapshot();
  } else {
    ++pending_abandoned_count_;
  }
  must_report_abandoned_ = true;
  snapshot_in_progress_.reset();
  is_copying_ = is_slice_due_ = is_first_slice_ = false;
}

}  // namespace tidemark::server
