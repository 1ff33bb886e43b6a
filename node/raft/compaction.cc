// Which part of the log is deleted after a snapshot, and when (§7).
#include <algorithm>
#include <limits>
#include <utility>
#include <variant>

#include "common/base/assert.h"
#include "node/raft/raft.h"

namespace tidemark::raft {
namespace {

// This takes a few hundred microseconds.
constexpr uint64_t kMostAtOnce = 4000;
// How long the leader keeps the snapshot and the log for a peer that makes no progress: this many
// election timeouts, and this many round trips, which may double the time at most.
constexpr int64_t kTimeouts = 20;
constexpr int64_t kRoundTrips = 4;

constexpr Index kEverything(std::numeric_limits<uint64_t>::max());

// After a transfer the peer continues behind the snapshot.
Index HasOrWillHave(const Progress& peer) {
  const SnapshotTransfer* transfer = peer.transfer();
  const Index will = transfer != nullptr ? transfer->snapshot().last_included.index : Index();
  return std::max(will, peer.match_index());
}

}  // namespace

void Raft::AdoptSnapshot(Snapshot snapshot) {
  TM_ASSERT(snapshot.last_included.index <= commit_index_);
  const bool newer = !snapshot_ || snapshot_->last_included < snapshot.last_included;
  if (newer) snapshot_ = std::move(snapshot);
}

void Raft::CompactLog() {
  if (!snapshot_ || log_.bytes() <= options_.keep_log_bytes) return;
  if (snapshot_->last_included.index == log_.base().index) return;  // until the next snapshot
  const Index unneeded = std::max(HeldByPeers(), log_.LastWithBytesAfter(options_.max_log_bytes));
  const Index goal = std::min({snapshot_->last_included.index, unneeded, HeldByThoseCatchingUp(),
                               log_.LastWithBytesAfter(options_.keep_log_bytes)});
  const Index base = log_.base().index;
  if (goal > base) log_.CompactTo(std::min(goal, base.Plus(kMostAtOnce)));
}

Time Raft::LastHeartbeat() const {
  return std::get<Leader>(role_).heartbeat_deadline - options_.heartbeat;
}

// Returns the last index up to which no responding peer lacks anything.
Index Raft::HeldByPeers() const {
  Index held = kEverything;
  const auto* leader = std::get_if<Leader>(&role_);
  if (leader == nullptr) return held;
  for (const Progress& peer : leader->peers) {
    if (peer.last_answered() + PatienceWith(LastHeartbeat(), peer) < LastHeartbeat()) continue;
    held = std::min(held, HasOrWillHave(peer));
  }
  return held;
}

// The same for peers that were sent a snapshot and have made progress recently. For them the log
// may exceed its limit by what is written during the transfer, but it does not grow after that.
Index Raft::HeldByThoseCatchingUp() const {
  Index held = kEverything;
  const auto* leader = std::get_if<Leader>(&role_);
  if (leader == nullptr) return held;
  for (const Progress& peer : leader->peers) {
    if (IsCatchingUp(peer)) held = std::min(held, HasOrWillHave(peer));
  }
  return held;
}

// A round trip may take longer than an election timeout, and a loss costs several round trips.
bool Raft::IsCatchingUp(const Progress& peer) const {
  if (peer.receiver_watch() == nullptr) return false;
  const Duration timeouts = options_.election_timeout_max * kTimeouts;
  // This is more than the round trip if the beginning of the round is forgotten, so it counts only
  // up to a limit.
  const Duration round_trip =
      std::max(peer.last_answered() - peer.last_followed(), timeouts_.round_trip(LastHeartbeat()));
  const Duration patience = Duration{timeouts.us + std::min(round_trip * kRoundTrips, timeouts).us};
  return peer.receiver_watch()->advanced_at() + patience >= LastHeartbeat();
}

void Raft::UpdateKeptSnapshots() {
  if (!snapshot_) return;
  std::vector<Snapshot> kept;
  if (const auto* leader = std::get_if<Leader>(&role_)) {
    for (const Progress& peer : leader->peers) {
      const bool keeps = peer.transfer() != nullptr && IsCatchingUp(peer);
      if (keeps) kept.push_back(peer.transfer()->snapshot());
    }
  }
  if (kept == kept_snapshots_) return;
  kept_snapshots_ = kept;
  ready_.kept_snapshots = std::move(kept);
}

}  // namespace tidemark::raft
