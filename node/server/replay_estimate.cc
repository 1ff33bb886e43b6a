#include "node/server/replay_estimate.h"

#include <algorithm>

#include "node/kv/state_machine.h"

namespace tidemark::server {
namespace {

// Typical costs in nanoseconds, plus one nanosecond per byte. They are constants because the server
// has no clock to measure them, and mainly their ratios matter.
constexpr uint64_t kReplayOfEntry = 1'000;
constexpr uint64_t kReplayOfChange = 1'000;
constexpr uint64_t kLoadOfKey = 300;

// The shortest replay times that justify a snapshot: at a busy node, and at an idle one.
constexpr uint64_t kLongReplayNs = 1'000'000'000;
constexpr uint64_t kNoticeableReplayNs = 150'000'000;
constexpr Duration kIdleAfter = Duration::Millis(2'000);
// Writing a snapshot takes about four times as long as loading it. So snapshots that are this many
// load times apart take a tenth of a busy node's time.
constexpr int64_t kLoadsBetweenSnapshots = 40;

bool HasPeerBehind(const raft::Raft& raft) {
  return raft.leads() && std::ranges::any_of(raft.peers(), [&](const raft::Progress& peer) {
           return peer.match_index() < raft.log().base().index;
         });
}

}  // namespace

void ReplayEstimate::Applied(const NodeView& node, size_t bytes) {
  if (!node.options().raft.log_on_disk) return;
  const size_t changes = node.state().changed().size();
  if (replay_ns_ == 0) first_applied_at_ = node.now();
  replay_ns_ += kReplayOfEntry + kReplayOfChange * changes + bytes;
  if (changes > 0) changed_at_ = node.now();
}

// Estimates the cost of replaying `bytes` of log at startup. The number of changed keys is unknown,
// so it is derived from the average key size.
void ReplayEstimate::AppliedAtStart(const NodeView& node, Time now, uint64_t bytes) {
  const uint64_t of_key = node.state().bytes() / std::max<uint64_t>(node.state().size(), 1);
  replay_ns_ = kReplayOfChange * (bytes / std::max<uint64_t>(of_key, 1)) + bytes;
  first_applied_at_ = changed_at_ = now;
}

// Returns when a snapshot is due to shorten the replay. An idle node takes one sooner, unless a
// lagging peer still needs the log on disk.
Time ReplayEstimate::DueAt(const NodeView& node) const {
  if (replay_ns_ < kNoticeableReplayNs) return Time::Never();
  const uint64_t load_ns = kLoadOfKey * node.state().size() + node.state().bytes();
  const bool pays = replay_ns_ >= load_ns / 2 && !HasPeerBehind(node.raft());
  const Time if_idle = pays ? changed_at_ + kIdleAfter : Time::Never();
  if (replay_ns_ < std::max(kLongReplayNs, 2 * load_ns)) return if_idle;
  const Duration load{static_cast<int64_t>(load_ns / 1'000)};
  return std::min(if_idle, first_applied_at_ + load * kLoadsBetweenSnapshots);
}

}  // namespace tidemark::server
