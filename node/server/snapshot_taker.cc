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
constexpr Duration kAfterFailure = Duration::Millis(1'000);
// Copying this many bytes takes as long as replaying one byte of ordinary entries.
constexpr uint64_t kCopiedPerReplayed = 16;

}  // namespace

void SnapshotTaker::Worked(size_t bytes, uint64_t work) {
  if (!node_.options().snapshot_state_percent) return;
  applied_bytes_ += std::max<uint64_t>(work / kCopiedPerReplayed, bytes) - bytes;
  replay_.Applied(node_, bytes);
}

void SnapshotTaker::AppliedAtStart(Time now, uint64_t bytes) {
  applied_bytes_ += bytes;
  if (bytes > 0 && node_.options().snapshot_state_percent)
    replay_.AppliedAtStart(node_, now, bytes);
}

void SnapshotTaker::Replaced() {
  pace_.Taken(node_.state());
  failed_ = false;
}

void SnapshotTaker::DiskHas(const FreeSpace& free_space) {
  disk_full_ = free_space.full;
  met_full_disk_ |= free_space.full;
  pace_.DiskHas(node_, free_space);
}

bool SnapshotTaker::failed_with_free_space() const { return failed_ && !met_full_disk_; }

bool SnapshotTaker::needs_space() const {
  if (!pace_.nearly_full()) return false;
  const uint64_t distance = pace_.Distance(node_);
  return distance > 0 && applied_bytes_ >= distance;
}

Time SnapshotTaker::deadline() const {
  const bool retries = not_before_ > node_.now() && needs_space();
  const Time idle_at = replay_.DueAt(node_);
  return std::min({pace_.deadline(), retries ? not_before_ : Time::Never(),
                   idle_at > node_.now() ? idle_at : Time::Never()});
}

void SnapshotTaker::Damaged() {
  if (std::exchange(damaged_, true)) return;
  events_.Report(OwnSnapshotDamaged{node_.raft().snapshot_index()});
}

bool SnapshotTaker::Due(Index wanted) const {
  const uint64_t limit = pace_.Distance(node_);
  const raft::Raft& raft = node_.raft();
  const bool asked = wanted || raft.wanted_snapshot() || pace_.outdated() > raft.snapshot_index();
  const bool needed = damaged_ || asked || (limit > 0 && applied_bytes_ >= limit) ||
                      replay_.DueAt(node_) <= node_.now();
  return needed && !taking_ && node_.now() >= not_before_ && !node_.raft().quarantined() &&
         node_.has_keys();
}

void SnapshotTaker::Advanced(kv::StateMachine* state, Index wanted) {
  pace_.Watch(node_);
  if (!Due(wanted)) return;
  TM_ASSERT(!copying_);
  const raft::Log& log = node_.log();
  const Index applied = node_.applied();
  const raft::Configuration* configuration = log.ConfigurationAt(applied);
  // The log of a faulty peer may lack a configuration. Such a log is not compacted.
  if (configuration == nullptr) return;
  taking_ = raft::Snapshot{.last_included = {log.TermAt(applied), applied},
                           .configuration = *configuration};
  taking_bytes_ = applied_bytes_;
  met_full_disk_ = disk_full_;
  pace_.Begun(node_);
  replay_.Reset();
  state->BeginCopy();
  copying_ = first_ = slice_due_ = true;
}

std::optional<StateSlice> SnapshotTaker::NextSlice(kv::StateMachine* state) {
  if (abandoned_) {
    abandoned_ = false;
    return StateSlice{.abandoned = true};
  }
  if (!slice_due_) return std::nullopt;
  slice_due_ = false;
  TM_ASSERT(taking_);
  TM_ASSERT(copying_);
  StateSlice slice{.snapshot = *taking_, .first = std::exchange(first_, false)};
  copying_ = state->NextParts(kSliceBytes, &slice.parts);
  TM_ASSERT(!copying_ || !slice.parts.empty());
  slice.last = !copying_;
  return slice;
}

bool SnapshotTaker::Written(const std::optional<raft::Snapshot>& snapshot) {
  // The disk replies in order, so while abandoned snapshots are unanswered, this result belongs to
  // one of them.
  if (unanswered_ > 0) {
    --unanswered_;
    return false;
  }
  if (!taking_ || copying_) return false;
  taking_.reset();
  failed_ = !snapshot;
  if (!snapshot) {
    not_before_ = node_.now() + kAfterFailure;
    events_.Report(SnapshotNotWritten{});
    return false;
  }
  TM_ASSERT(applied_bytes_ >= taking_bytes_);
  applied_bytes_ -= taking_bytes_;
  damaged_ = false;
  pace_.Taken(node_.state());
  return true;
}

void SnapshotTaker::Abandon(kv::StateMachine* state) {
  applied_bytes_ = 0;
  replay_.Reset();
  if (!taking_) return;
  if (copying_) {
    state->AbandonCopy();
  } else {
    ++unanswered_;
  }
  abandoned_ = true;
  taking_.reset();
  copying_ = slice_due_ = first_ = false;
}

}  // namespace tidemark::server
