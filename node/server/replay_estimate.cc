#include "node/server/replay_estimate.h"

#include <algorithm>

#include "node/kv/state_machine.h"

namespace tidemark::server {
namespace {

// Typical costs in nanoseconds, plus one nanosecond per byte. They are constants because the server
// has no clock to measure them, and mainly their ratios matter.
constexpr uint64_t kReplayNsPerEntry = 1'000;
constexpr uint64_t kReplayNsPerChange = 1'000;
constexpr uint64_t kLoadNsPerKey = 300;

// The shortest replay times that justify a snapshot: at a busy node, and at an idle one.
constexpr uint64_t kBusyReplayThresholdNs = 1'000'000'000;
constexpr uint64_t kIdleReplayThresholdNs = 150'000'000;
constexpr Duration kIdleAfter = Duration::Millis(2'000);
// Writing a snapshot takes about four times as long as loading it. So snapshots that are this many
// load times apart take a tenth of a busy node's time.
constexpr int64_t kLoadTimesBetweenSnapshots = 40;

bool HasPeerBehindLogBase(const raft::Raft& raft) {
  return raft.is_leader() && std::ranges::any_of(raft.peers(), [&](const raft::Progress& peer) {
           return peer.match_index() < raft.log().base().index;
         });
}

}  // namespace

void ReplayEstimate::OnCommandApplied(const NodeView& node, size_t bytes) {
  if (!node.options().raft.log_on_disk) return;
  const size_t changed_key_count = node.state().changed_keys().size();
  if (replay_time_ns_ == 0) first_applied_at_ = node.now();
  replay_time_ns_ += kReplayNsPerEntry + kReplayNsPerChange * changed_key_count + bytes;
  if (changed_key_count > 0) last_key_change_at_ = node.now();
}

// Estimates the cost of replaying `bytes` of log at startup. The number of changed keys is unknown,
// so it is derived from the average key size.
void ReplayEstimate::OnReplayedAtStart(const NodeView& node, Time now, uint64_t bytes) {
  const uint64_t bytes_per_key = node.state().bytes() / std::max<uint64_t>(node.state().size(), 1);
  replay_time_ns_ = kReplayNsPerChange * (bytes / std::max<uint64_t>(bytes_per_key, 1)) + bytes;
  first_applied_at_ = last_key_change_at_ = now;
}

// Returns when a snapshot is due to shorten the replay. An idle node takes one sooner, unless a
// lagging peer still needs the log on disk.
Time ReplayEstimate::SnapshotDueAt(const NodeView& node) const {
  if (replay_time_ns_ < kIdleReplayThresholdNs) return Time::Never();
  const uint64_t load_ns = kLoadNsPerKey * node.state().size() + node.state().bytes();
  const bool is_worthwhile = replay_time_ns_ >= load_ns / 2 && !HasPeerBehindLogBase(node.raft());
  const Time idle_due_at = is_worthwhile ? last_key_change_at_ + kIdleAfter : Time::Never();
  if (replay_time_ns_ < std::max(kBusyReplayThresholdNs, 2 * load_ns)) return idle_due_at;
  const Duration load_time{static_cast<int64_t>(load_ns / 1'000)};
  return std::min(idle_due_at, first_applied_at_ + load_time * kLoadTimesBetweenSnapshots);
}

}  // namespace tidemark::server
