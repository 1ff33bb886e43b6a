#include "node/server/snapshot_policy.h"

#include <algorithm>
#include <utility>

namespace tidemark::server {
namespace {

// The fixed cost of writing or loading one key, expressed in bytes.
constexpr uint64_t kBytesOfAKey = 32;
// For an absent peer, memory keeps at most 1/kPartsOfDistance of the log size between two
// snapshots.
constexpr uint64_t kPartsOfDistance = 16;
// Caps the log that is kept in memory for an absent peer, because short entries occupy several
// times their size. The disk still has all entries since the last snapshot.
constexpr uint64_t kMaxAbsentBytes = uint64_t{32} << 20;
// A mass deletion counts as finished once the state has not shrunk by another 1/64 for this long.
constexpr Duration kSettles = Duration::Millis(5'000);

uint64_t SizeOfState(const kv::StateMachine& state) {
  return state.bytes() + kBytesOfAKey * state.size();
}

uint64_t LogBytesFor(uint64_t size, const Options& options) {
  return size * options.snapshot_state_percent.value_or(0) / 100;
}

}  // namespace

void SnapshotPace::Taken(const kv::StateMachine& state) {
  snapshot_size_ = SizeOfState(state);
  peak_size_ = std::max(peak_size_, snapshot_size_);
  if (!scarce_) was_full_ = false;
}

void SnapshotPace::DiskHas(const NodeView& node, const FreeSpace& free_space) {
  // If space is scarce at a restart, assume that the disk was full: the operator may have stopped
  // this node to free some space.
  const bool restarted = !std::exchange(knows_space_, true) && !node.log().empty();
  if (free_space.full || (restarted && free_space.scarce)) was_full_ = true;
  scarce_ = free_space.scarce;
  nearly_full_ = free_space.scarce && (free_space.full || nearly_full_ || was_full_);
  if (free_space.full) snapshot_size_ = 0;
}

void SnapshotPace::Begun(const NodeView& node) {
  if (nearly_full_) unaffordable_ = node.applied();
}

// Detects a mass deletion. Once it ends, marks the log so far as outdated, so that a new snapshot
// replaces it. A snapshot taken during the deletion does not cancel this, because the old log may
// remain on disk.
void SnapshotPace::Watch(const NodeView& node) {
  const Options& options = node.options();
  if (!options.snapshot_state_percent) return;
  const uint64_t size = SizeOfState(node.state());
  peak_size_ = std::max(peak_size_, size);
  const bool shrunk = peak_size_ - size > std::max(peak_size_ / 4, options.snapshot_log_bytes / 8);
  if (!shrunk) {
    settled_at_ = Time::Never();
  } else if (settled_at_ == Time::Never() || size < low_size_ - low_size_ / 64) {
    low_size_ = size;
    settled_at_ = node.now() + kSettles;
  } else if (settled_at_ <= node.now()) {
    outdated_ = node.applied();
    peak_size_ = size;
    settled_at_ = Time::Never();
  }
}

// Returns the log bytes between snapshots. Uses the smaller of the state's current size and its
// size at the last snapshot. With the current size alone, a growing state would never get a
// snapshot.
uint64_t SnapshotPace::Distance(const NodeView& node) const {
  const Options& options = node.options();
  // On a nearly full disk, snapshot after a quarter of the usual minimum log size, because the log
  // could otherwise fill the disk again first.
  if (nearly_full_) return (options.snapshot_log_bytes + 3) / 4;
  if (!options.snapshot_state_percent || scarce_) return options.snapshot_log_bytes;
  const uint64_t size = std::min(snapshot_size_, SizeOfState(node.state()));
  return std::max(options.snapshot_log_bytes, LogBytesFor(size, options));
}

raft::Retention SnapshotPace::RetentionOf(const NodeView& node) const {
  const Options& options = node.options();
  uint64_t absent_bytes = LogBytesFor(SizeOfState(node.state()), options) / kPartsOfDistance;
  if (options.raft.log_on_disk) absent_bytes = std::min(absent_bytes, kMaxAbsentBytes);
  return {.applied = node.applied(),
          .resident_bytes = options.snapshot_log_bytes,
          .absent_bytes = absent_bytes,
          .outdated = std::max(outdated_, unaffordable_)};
}

}  // namespace tidemark::server
