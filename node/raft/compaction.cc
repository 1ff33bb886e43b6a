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
constexpr uint64_t kMaxEntriesPerCompaction = 4000;
// The leader stops keeping the snapshot and log for a stalled peer after kGraceElectionTimeouts
// election timeouts plus kGraceRoundTrips round trips. The round trips can at most double the wait.
constexpr int64_t kGraceElectionTimeouts = 20;
constexpr int64_t kGraceRoundTrips = 4;
// A peer that waits for or loads a snapshot counts as responsive until it has been silent for this
// many acknowledgement timeouts, because abandoning its snapshot is expensive.
constexpr int64_t kSnapshotAckTimeouts = 4;
// A peer reports no progress while it loads a snapshot, so the leader keeps the log on disk for
// that peer for up to this long.
constexpr Duration kMaxSnapshotLoadTime = Duration::Millis(600'000);
// Entries that no snapshot covers leave memory in batches of LogRetention::resident_bytes /
// kEvictionBatchDivisor, and not in every step.
constexpr uint64_t kEvictionBatchDivisor = 64;

constexpr Index kNoIndexLimit(std::numeric_limits<uint64_t>::max());

// Returns the index up to which the peer has the log, or will have it after its snapshot transfer.
Index MatchIndexAfterSnapshot(const Progress& peer) {
  const SnapshotTransfer* transfer = peer.snapshot_transfer();
  const Index snapshot_index =
      transfer != nullptr ? transfer->snapshot().last_included.index : Index();
  return std::max(snapshot_index, peer.match_index());
}

}  // namespace

void Raft::AdoptSnapshot(Snapshot snapshot) {
  TM_ASSERT(snapshot.last_included.index <= commit_index_);
  const bool is_newer = !snapshot_ || snapshot_->last_included < snapshot.last_included;
  if (is_newer) snapshot_ = std::move(snapshot);
}

void Raft::OnSnapshotWritten(Snapshot snapshot) {
  if (snapshot_ && snapshot_->last_included == snapshot.last_included) snapshot_.reset();
  AdoptSnapshot(std::move(snapshot));
}

void Raft::CompactLog() {
  const Index base = log_.base().index;
  const Index last_droppable = std::max(snapshot_index(), LastEvictableIndex());
  if (last_droppable <= base) return;
  const uint64_t max_bytes = std::max(options_.max_log_bytes, retention_.absent_peer_bytes);
  const Index last_unneeded =
      std::max(MinResponsivePeerIndex(), log_.LastIndexWithBytesAfter(max_bytes));
  const Index catch_up_limit = CanReadLogFromDisk() ? kNoIndexLimit : MinCatchingUpPeerIndex();
  const Index new_base =
      std::min({last_droppable, last_unneeded, catch_up_limit, LastIndexBeforeReserve()});
  if (new_base > base) log_.CompactTo(std::min(new_base, base.Plus(kMaxEntriesPerCompaction)));
}

// Returns the index up to which entries may be dropped from memory even if no snapshot covers them.
Index Raft::LastEvictableIndex() const {
  const uint64_t resident_bytes = retention_.resident_bytes;
  if (resident_bytes == 0 ||
      log_.bytes() <= resident_bytes + resident_bytes / kEvictionBatchDivisor) {
    return Index();
  }
  return std::min({retention_.applied_index, log_.LastIndexWithBytesAfter(resident_bytes),
                   MinIndexForSnapshotPeers()});
}

// Returns the highest index that may be dropped while keeping a reserve of recent entries. The
// reserve is for unresponsive peers, and for followers if this node leads later.
Index Raft::LastIndexBeforeReserve() const {
  Index last_droppable_index = log_.LastIndexWithBytesAfter(options_.keep_log_bytes);
  if (is_leader() && retention_.absent_peer_bytes > 0) {
    Index min_peer_index = kNoIndexLimit;
    for (const Progress& peer : peers()) {
      if (CanReadLogFromDisk() && peer.next_index() <= log_.base().index) continue;
      if (!peer.awaits_snapshot()) {
        min_peer_index = std::min(min_peer_index, MatchIndexAfterSnapshot(peer));
      }
    }
    last_droppable_index = std::min(
        last_droppable_index,
        std::max(min_peer_index, log_.LastIndexWithBytesAfter(retention_.absent_peer_bytes)));
  }
  return std::max(last_droppable_index, retention_.outdated_index);
}

bool Raft::IsResponsive(const Progress& peer, int64_t timeout_count) const {
  return peer.last_reply_at() + AckTimeoutFor(LastHeartbeatTime(), peer) * timeout_count >=
         LastHeartbeatTime();
}

// Returns the highest index that may be dropped from memory while a peer waits for or loads a
// snapshot. That peer shows no progress meanwhile, but will need the entries after the snapshot.
// There is no limit if the leader can read entries back from disk.
Index Raft::MinIndexForSnapshotPeers() const {
  Index min_index = kNoIndexLimit;
  if (!is_leader() || CanReadLogFromDisk()) return min_index;
  const Index base = log_.base().index;
  for (const Progress& peer : peers()) {
    if (!IsResponsive(peer, kSnapshotAckTimeouts)) continue;
    if (peer.awaits_snapshot()) return base;
    if (!IsPeerLoadingSnapshot(peer)) continue;
    const Index last_included = peer.snapshot_transfer()->snapshot().last_included.index;
    if (last_included >= base) min_index = std::min(min_index, last_included);
  }
  return min_index;
}

// A peer may delay acknowledging a snapshot's last chunk until the snapshot is loaded. So a peer
// counts as loading as soon as it has acknowledged every chunk but the last.
bool Raft::IsPeerLoadingSnapshot(const Progress& peer) const {
  const SnapshotTransfer* transfer = peer.snapshot_transfer();
  return transfer != nullptr && transfer->written_bytes() + options_.snapshot_chunk_bytes >=
                                    transfer->snapshot().file_bytes;
}

Time Raft::LastHeartbeatTime() const {
  return std::get<Leader>(role_).heartbeat_deadline - options_.heartbeat;
}

// Returns the index up to which every responsive peer has the log, or will after its snapshot.
Index Raft::MinResponsivePeerIndex() const {
  Index min_index = kNoIndexLimit;
  const auto* leader = std::get_if<Leader>(&role_);
  if (leader == nullptr) return min_index;
  for (const Progress& peer : leader->peers) {
    if (!IsResponsive(peer)) continue;
    min_index = std::min(min_index, MatchIndexAfterSnapshot(peer));
  }
  return min_index;
}

// Returns the index after which the log must be kept for peers that are catching up (see
// IsCatchingUp). The log may exceed its size limit for them, but only by what is written during the
// transfer.
Index Raft::MinCatchingUpPeerIndex() const {
  Index min_index = kNoIndexLimit;
  const auto* leader = std::get_if<Leader>(&role_);
  if (leader == nullptr) return min_index;
  for (const Progress& peer : leader->peers) {
    if (IsCatchingUp(peer)) min_index = std::min(min_index, MatchIndexAfterSnapshot(peer));
  }
  return min_index;
}

// Returns whether `peer` is catching up and has made progress recently. The time limit includes
// some round trips, because one round trip may exceed an election timeout, and a lost message costs
// several.
bool Raft::IsCatchingUp(const Progress& peer) const {
  if (peer.catch_up_tracker() == nullptr) return false;
  const Duration base_timeout = options_.election_timeout_max * kGraceElectionTimeouts;
  // Estimate the peer's round trip. The estimate is too high if last_confirmed_at() is outdated, so
  // it may at most double the timeout.
  const Duration round_trip = std::max(peer.last_reply_at() - peer.last_confirmed_at(),
                                       timeouts_.round_trip(LastHeartbeatTime()));
  const bool is_loading = CanReadLogFromDisk() && IsPeerLoadingSnapshot(peer) &&
                          IsResponsive(peer, kSnapshotAckTimeouts);
  const Duration timeout =
      is_loading ? kMaxSnapshotLoadTime
                 : base_timeout + std::min(round_trip * kGraceRoundTrips, base_timeout);
  return peer.catch_up_tracker()->last_progress_at() + timeout >= LastHeartbeatTime();
}

void Raft::UpdateRetainedSnapshots() {
  if (!snapshot_) return;
  std::vector<Snapshot> needed_snapshots;
  if (const auto* leader = std::get_if<Leader>(&role_)) {
    for (const Progress& peer : leader->peers) {
      const bool is_needed = peer.snapshot_transfer() != nullptr && IsCatchingUp(peer);
      if (is_needed) needed_snapshots.push_back(peer.snapshot_transfer()->snapshot());
    }
  }
  if (needed_snapshots == retained_snapshots_) return;
  retained_snapshots_ = needed_snapshots;
  ready_.retained_snapshots = std::move(needed_snapshots);
}

}  // namespace tidemark::raft
