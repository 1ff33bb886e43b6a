#include "node/server/snapshot_pace.h"

#include <algorithm>
#include <utility>

namespace tidemark::server {
namespace {

// To write or load a key costs something even if it is short.
constexpr uint64_t kBytesOfAKey = 32;
// A peer that was away gets entries unless it has missed more than this part of the distance.
constexpr uint64_t kPartsOfDistance = 16;
// Short entries take several times their size in memory, so a full node has no room for more. The
// disk still has all entries since the last snapshot.
constexpr uint64_t kMaxAbsentBytes = uint64_t{32} << 20;
// Deletions have ended if the state has not lost another 64th for this time.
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

void SnapshotPace::DiskHas(const NodeView& node, const Room& room) {
  // The operator may have stopped this node to free some space.
  const bool restarted = !std::exchange(knows_room_, true) && !node.log().empty();
  if (node.rules().reserves_space_for_snapshot && (room.full || (restarted && room.scarce))) {
    was_full_ = true;
  }
  scarce_ = room.scarce;
  nearly_full_ = room.scarce && (room.full || nearly_full_ || was_full_);
  if (room.full) snapshot_size_ = 0;
}

void SnapshotPace::Begun(const NodeView& node) {
  if (nearly_full_ && node.rules().reserves_space_for_snapshot) unaffordable_ = node.applied();
}

// The peak outlives the usual snapshots, because one that is taken near the end of the deletions
// leaves their log behind.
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

// By the present size alone, a state that only grows would never be written.
uint64_t SnapshotPace::Distance(const NodeView& node) const {
  const Options& options = node.options();
  // The log could fill the disk again before the usual distance.
  if (nearly_full_) return (options.snapshot_log_bytes + 3) / 4;
  if (!options.snapshot_state_percent || scarce_) return options.snapshot_log_bytes;
  const uint64_t size = std::min(snapshot_size_, SizeOfState(node.state()));
  return std::max(options.snapshot_log_bytes, LogBytesFor(size, options));
}

raft::Retention SnapshotPace::RetentionOf(const NodeView& node) const {
  const Options& options = node.options();
  uint64_t absent_bytes = LogBytesFor(SizeOfState(node.state()), options) / kPartsOfDistance;
  if (node.rules().bounds_log_for_absent_peer) {
    absent_bytes = std::min(absent_bytes, kMaxAbsentBytes);
  }
  return {.applied = node.applied(),
          .resident_bytes = options.snapshot_log_bytes,
          .absent_bytes = absent_bytes,
          .outdated = std::max(outdated_, unaffordable_)};
}

}  // namespace tidemark::server
