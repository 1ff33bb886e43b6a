// Log compaction: decides which entries are dropped from memory, and when (§7).
#include <algorithm>
#include <limits>
#include <utility>
#include <variant>

#include "common/base/assert.h"
#include "node/raft/raft.h"

namespace tidemark::raft {
namespace {

// The maximum number of entries to drop in one call, which takes a few hundred microseconds.
constexpr uint64_t kMaxAtOnce = 4000;
// The leader stops keeping the snapshot and log for a stalled peer after kTimeouts election
// timeouts plus kRoundTrips round trips. The round trips can at most double the wait.
constexpr int64_t kTimeouts = 20;
constexpr int64_t kRoundTrips = 4;
// A peer that waits for or loads a snapshot counts as responsive until it has been silent for this
// many acknowledgement timeouts, because abandoning its snapshot is expensive.
constexpr int64_t kTimeoutsPerSnapshot = 4;
// A peer reports no progress while it loads a snapshot, so the leader keeps the log on disk for
// that peer for up to this long.
constexpr Duration kLongestLoad = Duration::Millis(600'000);
// Entries that no snapshot covers leave memory in batches of Retention::resident_bytes / kPortions,
// and not in every step.
constexpr uint64_t kPortions = 64;

constexpr Index kEverything(std::numeric_limits<uint64_t>::max());

// Returns the index up to which the peer has the log, or will have it after its snapshot transfer.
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

// Returns the index up to which entries may be dropped from memory even if no snapshot covers them.
Index Raft::Releasable() const {
  const uint64_t resident = retention_.resident_bytes;
  if (resident == 0 || log_.bytes() <= resident + resident / kPortions) return Index();
  return std::min({retention_.applied, log_.LastWithBytesAfter(resident), HeldForSnapshots()});
}

// Returns the highest index that may be dropped while keeping a reserve of recent entries. The
// reserve is for unresponsive peers, and for followers if this node leads later.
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

// Returns the highest index that may be dropped from memory while a peer waits for or loads a
// snapshot. That peer shows no progress meanwhile, but will need the entries after the snapshot.
// There is no limit if the leader can read entries back from disk.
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

// A peer may delay acknowledging a snapshot's last chunk until the snapshot is loaded. So a peer
// counts as loading as soon as it has acknowledged every chunk but the last.
bool Raft::IsLoading(const Progress& peer) const {
  const SnapshotTransfer* transfer = peer.transfer();
  return transfer != nullptr &&
         transfer->written() + options_.snapshot_chunk_bytes >= transfer->snapshot().bytes;
}

Time Raft::LastHeartbeat() const {
  return std::get<Leader>(role_).heartbeat_deadline - options_.heartbeat;
}

// Returns the index up to which every responsive peer has the log, or will after its snapshot.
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

// Returns the index after which the log must be kept for peers that are catching up (see
// IsCatchingUp). The log may exceed its size limit for them, but only by what is written during the
// transfer.
Index Raft::HeldByThoseCatchingUp() const {
  Index held = kEverything;
  const auto* leader = std::get_if<Leader>(&role_);
  if (leader == nullptr) return held;
  for (const Progress& peer : leader->peers) {
    if (IsCatchingUp(peer)) held = std::min(held, HasOrWillHave(peer));
  }
  return held;
}

// Returns whether `peer` is catching up and has made progress recently. The time limit includes
// some round trips, because one round trip may exceed an election timeout, and a lost message costs
// several.
bool Raft::IsCatchingUp(const Progress& peer) const {
  if (peer.receiver_watch() == nullptr) return false;
  const Duration timeouts = options_.election_timeout_max * kTimeouts;
  // Estimate the peer's round trip. The estimate is too high if last_followed() is outdated, so it
  // may at most double the timeout.
  const Duration round_trip =
      std::max(peer.last_answered() - peer.last_followed(), timeouts_.round_trip(LastHeartbeat()));
  const bool loads = ReadsDisk() && IsLoading(peer) && Answers(peer, kTimeoutsPerSnapshot);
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
