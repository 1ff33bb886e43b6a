#include "node/server/snapshot_policy.h"

#include <algorithm>
#include <utility>

namespace tidemark::server {
namespace {

// The fixed cost of writing or loading one key, expressed in bytes.
constexpr uint64_t kOverheadBytesPerKey = 32;
// For an absent peer, memory keeps at most 1/kAbsentPeerShareDivisor of the log size between two
// snapshots.
constexpr uint64_t kAbsentPeerShareDivisor = 16;
// Caps the log that is kept in memory for an absent peer, because short entries occupy several
// times their size. The disk still has all entries since the last snapshot.
constexpr uint64_t kMaxAbsentPeerBytes = uint64_t{32} << 20;
// A mass deletion counts as finished once the state has not shrunk by another 1/64 for this long.
constexpr Duration kShrinkQuietPeriod = Duration::Millis(5'000);

uint64_t StateCostBytes(const kv::StateMachine& state) {
  return state.bytes() + kOverheadBytesPerKey * state.size();
}

uint64_t LogBytesFor(uint64_t state_bytes, const Options& options) {
  return state_bytes * options.snapshot_state_percent.value_or(0) / 100;
}

}  // namespace

void SnapshotPolicy::OnSnapshotTaken(const kv::StateMachine& state) {
  state_bytes_at_snapshot_ = StateCostBytes(state);
  peak_state_bytes_ = std::max(peak_state_bytes_, state_bytes_at_snapshot_);
  if (!is_low_on_space_) was_disk_full_ = false;
}

void SnapshotPolicy::OnFreeSpaceReport(const NodeView& node, const FreeSpaceReport& free_space) {
  // If space is low at a restart, assume that the disk was full: the operator may have stopped this
  // node to free some space.
  const bool is_restart = !std::exchange(has_space_report_, true) && !node.log().empty();
  if (free_space.is_full || (is_restart && free_space.is_low_on_space)) was_disk_full_ = true;
  is_low_on_space_ = free_space.is_low_on_space;
  is_disk_nearly_full_ =
      free_space.is_low_on_space && (free_space.is_full || is_disk_nearly_full_ || was_disk_full_);
  if (free_space.is_full) state_bytes_at_snapshot_ = 0;
}

void SnapshotPolicy::OnSnapshotStarted(const NodeView& node) {
  if (is_disk_nearly_full_) space_limited_index_ = node.applied_index();
}

// Detects a mass deletion. Once it ends, marks the log so far as outdated, so that a new snapshot
// replaces it. A snapshot taken during the deletion does not cancel this, because the old log may
// remain on disk.
void SnapshotPolicy::DetectMassDeletion(const NodeView& node) {
  const Options& options = node.options();
  if (!options.snapshot_state_percent) return;
  const uint64_t state_bytes = StateCostBytes(node.state());
  peak_state_bytes_ = std::max(peak_state_bytes_, state_bytes);
  const bool has_shrunk = peak_state_bytes_ - state_bytes >
                          std::max(peak_state_bytes_ / 4, options.snapshot_log_bytes / 8);
  if (!has_shrunk) {
    shrink_deadline_ = Time::Never();
  } else if (shrink_deadline_ == Time::Never() ||
             state_bytes < shrunk_state_bytes_ - shrunk_state_bytes_ / 64) {
    shrunk_state_bytes_ = state_bytes;
    shrink_deadline_ = node.now() + kShrinkQuietPeriod;
  } else if (shrink_deadline_ <= node.now()) {
    outdated_index_ = node.applied_index();
    peak_state_bytes_ = state_bytes;
    shrink_deadline_ = Time::Never();
  }
}

// Returns the log bytes between snapshots. Uses the smaller of the state's current size and its
// size at the last snapshot. With the current size alone, a growing state would never get a
// snapshot.
uint64_t SnapshotPolicy::ThresholdBytes(const NodeView& node) const {
  const Options& options = node.options();
  // On a nearly full disk, snapshot after a quarter of the usual minimum log size, because the log
  // could otherwise fill the disk again first.
  if (is_disk_nearly_full_) return (options.snapshot_log_bytes + 3) / 4;
  if (!options.snapshot_state_percent || is_low_on_space_) return options.snapshot_log_bytes;
  const uint64_t state_bytes = std::min(state_bytes_at_snapshot_, StateCostBytes(node.state()));
  return std::max(options.snapshot_log_bytes, LogBytesFor(state_bytes, options));
}

raft::LogRetention SnapshotPolicy::ComputeRetention(const NodeView& node) const {
  const Options& options = node.options();
  uint64_t absent_peer_bytes =
      LogBytesFor(StateCostBytes(node.state()), options) / kAbsentPeerShareDivisor;
  if (options.raft.log_on_disk) {
    absent_peer_bytes = std::min(absent_peer_bytes, kMaxAbsentPeerBytes);
  }
  return {.applied_index = node.applied_index(),
          .resident_bytes = options.snapshot_log_bytes,
          .absent_peer_bytes = absent_peer_bytes,
          .outdated_index = std::max(outdated_index_, space_limited_index_)};
}

}  // namespace tidemark::server
