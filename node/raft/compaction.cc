// Which part of the log leaves memory, and when (§7).
#include <algorithm>
#include <limits>
#include <utility>
#include <variant>

#include "common/base/assert.h"
#include "node/raft/raft.h"

namespace tidemark::raft {
namespace {

// This takes a few hundred microseconds.
constexpr uint64_t kMaxAtOnce = 4000;
// How long the leader keeps the snapshot and the log for a peer that makes no progress: this many
// election timeouts, and this many round trips, which may double the time at most.
constexpr int64_t kTimeouts = 20;
constexpr int64_t kRoundTrips = 4;
// To give up a snapshot that was taken for a peer costs much, so that peer may be silent longer.
constexpr int64_t kTimeoutsPerSnapshot = 4;
// A peer reports no progress while it loads a snapshot, so the leader keeps the log on disk for
// that peer for up to this long.
constexpr Duration kLongestLoad = Duration::Millis(600'000);
// Entries leave memory in portions of this part of Retention::resident_bytes, not in each step.
constexpr uint64_t kPortions = 64;

constexpr Index kEverything(std::numeric_limits<uint64_t>::max());

// After a transfer the peer continues after the snapshot.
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

void Raft::SnapshotWritten(Snapshot snapshot) {
  if (snapshot_ && snapshot_->last_included == snapshot.last_included) snapshot_.reset();
  AdoptSnapshot(std::move(snapshot));
}

void Raft::CompactLog() {
  const Index base = log_.base().index;
  const Index possible = std::max(snapshot_index(), Releasable());
  if (possible <= base) return;
  const uint64_t max = std::max(options_.max_log_bytes, retention_.absent_bytes);
  const Index unneeded = std::max(HeldByPeers(), log_.LastWithBytesAfter(max));
  const Index held = ReadsDisk() ? kEverything : HeldByThoseCatchingUp();
  const Index goal = std::min({possible, unneeded, held, LastWithoutReserve()});
  if (goal > base) log_.CompactTo(std::min(goal, base.Plus(kMaxAtOnce)));
}

// Returns up to where entries may leave memory without being in a snapshot.
Index Raft::Releasable() const {
  const uint64_t resident = retention_.resident_bytes;
  if (resident == 0 || log_.bytes() <= resident + resident / kPortions) return Index();
  return std::min({retention_.applied, log_.LastWithBytesAfter(resident), HeldForSnapshots()});
}

// The entries after the result are a reserve for peers that do not answer now, or that this node
// may lead later.
Index Raft::LastWithoutReserve() const {
  Index last = log_.LastWithBytesAfter(options_.keep_log_bytes);
  if (leads() && retention_.absent_bytes > 0) {
    Index held = kEverything;
    for (const Progress& peer : peers()) {
      if (ReadsDisk() && peer.next_index() <= log_.base().index) continue;
      if (!peer.awaits_snapshot()) held = std::min(held, HasOrWillHave(peer));
    }
    last = std::min(last, std::max(held, log_.LastWithBytesAfter(retention_.absent_bytes)));
  }
  return std::max(last, retention_.outdated);
}

bool Raft::Answers(const Progress& peer, int64_t timeout_count) const {
  return peer.last_answered() + AckTimeoutFor(LastHeartbeat(), peer) * timeout_count >=
         LastHeartbeat();
}

// Returns the highest log index that may be dropped from memory without harming a snapshot
// transfer. A peer that gets a snapshot needs the entries after that snapshot next. So the leader
// keeps those entries while it takes the snapshot, and while the peer loads it. Both can take long,
// and the peer reports no progress in that time. A leader that can read entries back from disk need
// not keep them in memory.
Index Raft::HeldForSnapshots() const {
  Index held = kEverything;
  if (!leads() || ReadsDisk()) return held;
  const Index base = log_.base().index;
  for (const Progress& peer : peers()) {
    if (!Answers(peer, kTimeoutsPerSnapshot)) continue;
    if (peer.awaits_snapshot()) return base;
    if (!IsLoading(peer)) continue;
    const Index last = peer.transfer()->snapshot().last_included.index;
    if (last >= base) held = std::min(held, last);
  }
  return held;
}

// A peer may delay acknowledging a snapshot's last piece until the snapshot is loaded. So a peer
// counts as loading as soon as it has acknowledged every piece but the last.
bool Raft::IsLoading(const Progress& peer) const {
  const SnapshotTransfer* transfer = peer.transfer();
  return transfer != nullptr &&
         transfer->written() + options_.snapshot_piece_bytes >= transfer->snapshot().bytes;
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
    if (!Answers(peer)) continue;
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
  const bool loads = rules_.keeps_log_for_loading_peer && ReadsDisk() && IsLoading(peer) &&
                     Answers(peer, kTimeoutsPerSnapshot);
  const Duration timeout =
      loads ? kLongestLoad : timeouts + std::min(round_trip * kRoundTrips, timeouts);
  return peer.receiver_watch()->advanced_at() + timeout >= LastHeartbeat();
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
