#include "node/server/replay_estimate.h"

#include <algorithm>

#include "node/kv/state_machine.h"

namespace tidemark::server {
namespace {

// Typical times in nanoseconds, beside one for each byte. The core has no clock to measure them,
// and only their ratios matter much.
constexpr uint64_t kReplayOfEntry = 1'000;
constexpr uint64_t kReplayOfChange = 1'000;
constexpr uint64_t kLoadOfKey = 300;

// Shorter replays are not worth a snapshot, under load and without.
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

// Storage does not count the changes, so each is taken to have the size of an average key.
void ReplayEstimate::AppliedAtStart(const NodeView& node, Time now, uint64_t bytes) {
  const uint64_t of_key = node.state().bytes() / std::max<uint64_t>(node.state().size(), 1);
  replay_ns_ = kReplayOfChange * (bytes / std::max<uint64_t>(of_key, 1)) + bytes;
  first_applied_at_ = changed_at_ = now;
}

// An idle node has the time for more snapshots than a busy one, but takes none while the log on its
// disk spares a peer the whole state.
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
