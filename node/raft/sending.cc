// The leader's code for sending entries, commit notices and snapshots to its peers (§5.3, §7).
#include <algorithm>
#include <utility>
#include <variant>

#include "common/base/assert.h"
#include "node/raft/raft.h"

namespace tidemark::raft {
namespace {

// An unanswered probe (an AppendEntries that seeks the peer's match index) is repeated with each
// heartbeat. If the log has more than this many bytes after the probed index, the repeats carry no
// entries, because the copies could fill a slow link.
constexpr uint64_t kLongProbe = uint64_t{4} << 10;

}  // namespace

void Raft::SendCatchUp(const NodeId& peer) {
  TM_ASSERT(leads());
  catch_up_requests_.push_back(peer);
}

bool Raft::NotifyCommitted(const NodeId& peer, Index index) {
  TM_ASSERT(leads() && index <= commit_index_);
  Progress* progress = FindPeer(peer);
  if (progress == nullptr || !progress->replicating()) return false;
  if (progress->match_index() < index) return false;
  progress->SetNoticeDue();
  return true;
}

bool Raft::IsAskedToCatchUp(const Progress& peer) const {
  const auto& asked = catch_up_requests_;
  return !asked.empty() && std::find(asked.begin(), asked.end(), peer.peer().id) != asked.end();
}

void Raft::SendAppends() {
  auto& leader = std::get<Leader>(role_);
  // Send commit notices unprompted only when the whole log is committed. One notice then covers all
  // the entries.
  const bool idle = commit_index_ == log_.last_index();
  for (Progress& peer : leader.peers) {
    SendAppendsTo(&peer, peer.round_due() || IsAskedToCatchUp(peer));
    if (options_.log_on_disk) ReadLogFor(&peer);
    if (idle || peer.notice_due()) SendCommitNotice(&peer);
    if (peer.pings().due) SendPing(peer);
    peer.NothingDue();
  }
  catch_up_requests_.clear();
  SendTimeoutNow();
}

void Raft::SendAppendsTo(Progress* peer, bool must_send) {
  if (peer->is_sent_rollback()) {
    if (must_send) SendRollback(*peer);
    return;
  }
  if (peer->next_index().Prev() < SendableBase()) return SendSnapshot(peer, must_send);
  while (FindEntry(peer, peer->next_index()) != nullptr &&
         peer->MaySendEntries(options_.max_inflight_messages, options_.max_inflight_bytes)) {
    const bool repeats = !peer->replicating() && peer->probe_is_open();
    const Index prev = std::max(peer->next_index().Prev(), log_.base().index);
    SendAppend(peer, !repeats || log_.BytesAfter(prev) <= kLongProbe);
    must_send = false;
  }
  if (must_send) SendAppend(peer, /*with_entries=*/false);
}

void Raft::SendRollback(const Progress& peer) {
  const uint64_t round = std::get<Leader>(role_).rounds.last();
  const LogPosition lost = *peer.lost_entry();
  Send(peer.peer(),
       Rollback{hard_state_.term, round, lost, identity_.boot_id, log_.HashAt(lost.index)},
       &ready_.send_now);
}

void Raft::SendAppend(Progress* peer, bool with_entries) {
  const Index prev = peer->next_index().Prev();
  Body body = AppendEntries{hard_state_.term,
                            log_.PositionAt(prev),
                            {},
                            commit_index_,
                            std::get<Leader>(role_).rounds.last(),
                            identity_.boot_id,
                            log_.HashAt(prev)};
  auto& append = std::get<AppendEntries>(body);
  size_t bytes = 0;
  for (Index i = prev.Next(); with_entries; i = i.Next()) {
    const EntryRef* const entry = FindEntry(peer, i);
    if (entry == nullptr) break;
    const size_t with_entry = bytes + (*entry)->SizeBytes();
    const bool full = append.entries.size() == options_.max_entries_per_message ||
                      with_entry > options_.max_bytes_per_message;
    if (full && !append.entries.empty()) break;
    append.entries.push_back(*entry);
    bytes = with_entry;
  }
  peer->Sent(append.entries.size(), bytes, commit_index_, options_.any_probe_counts);
  // Entries may be sent before they are on the leader's own disk, because the leader counts itself
  // towards a majority only after that (dissertation §10.2.1).
  Send(peer->peer(), std::move(body), &ready_.send_now);
}

// Sends the commit index to a peer that is replicating normally, unless an earlier message has
// already carried it.
void Raft::SendCommitNotice(Progress* peer) {
  const Index committed = std::min(commit_index_, peer->next_index().Prev());
  if (!peer->replicating() || peer->sent_commit() >= committed) return;
  peer->SentNotice(committed);
  Send(peer->peer(),
       CommitNotice{hard_state_.term, log_.PositionAt(committed), log_.HashAt(committed)},
       &ready_.send_now);
}

// Sends a heartbeat to a peer that needs a snapshot. Even a rejection shows that the peer follows
// this leader. `prev` is the peer's last acknowledged entry, if any, so that a disk rollback is
// detected.
void Raft::SendHeartbeat(const Progress& peer) {
  const LogPosition needed =
      peer.awaits_snapshot() ? log_.base() : peer.transfer()->snapshot().last_included;
  const LogPosition acknowledged = peer.acknowledged();
  const LogPosition prev = acknowledged.index ? acknowledged : needed;
  Send(peer.peer(),
       AppendEntries{hard_state_.term,
                     prev,
                     {},
                     commit_index_,
                     std::get<Leader>(role_).rounds.last(),
                     identity_.boot_id,
                     log_.HashAt(prev.index)},
       &ready_.send_now);
}

void Raft::SendSnapshot(Progress* peer, bool must_send) {
  // Start a snapshot transfer if none is running, or if the peer has the whole snapshot and still
  // needs compacted entries. A newer snapshot does not interrupt a running transfer.
  const SnapshotTransfer* in_flight = peer->transfer();
  if (in_flight == nullptr || in_flight->snapshot().last_included.index <= peer->match_index()) {
    BeginTransferTo(peer);
  } else if (IsTransferObsolete(*peer)) {
    peer->AwaitSnapshot();
  }
  if (must_send) SendHeartbeat(*peer);
  if (peer->awaits_snapshot()) return;
  SnapshotTransfer& transfer = *peer->transfer();
  if (transfer.probe_due()) SendChunk(*peer, transfer.Probe(), {transfer.snapshot(), 0, {}});
  while (auto read = transfer.NextRead(options_.snapshot_chunk_bytes, options_.snapshot_window)) {
    ready_.snapshot_reads.push_back(*std::move(read));
  }
}

// Returns whether to give up a snapshot transfer: the peer is unresponsive, and the entries after
// that snapshot are gone. The peer would need a second snapshot anyway. False if
// Retention::resident_bytes is zero.
bool Raft::IsTransferObsolete(const Progress& peer) const {
  return retention_.resident_bytes > 0 && !Answers(peer) &&
         peer.transfer()->snapshot().last_included.index < SendableBase();
}

// Starts sending the snapshot to `peer`, or makes the peer wait if the snapshot is too old. If
// entries may leave memory early (Retention::resident_bytes), only a responsive peer gets the
// snapshot, and the entries after it are kept for that peer.
void Raft::BeginTransferTo(Progress* peer) {
  const bool releases = retention_.resident_bytes > 0;
  if (snapshot_index() < SendableBase()) return peer->AwaitSnapshot();
  if (releases && !Answers(*peer)) return peer->AwaitSnapshot();
  peer->BeginTransfer(*snapshot_);
  if (releases) peer->RestartWatch(LastHeartbeat());
}

Index Raft::wanted_snapshot() const {
  const Index base = SendableBase();
  if (!leads() || snapshot_index() >= base) return Index();
  const auto waits = [this](const Progress& peer) {
    return peer.awaits_snapshot() && Answers(peer);
  };
  return std::ranges::any_of(peers(), waits) ? base : Index();
}

void Raft::SendChunk(const Progress& peer, uint64_t probe, SnapshotChunk chunk) {
  RecentTerms history = log_.RecentTermsAt(chunk.snapshot.last_included.index);
  Send(peer.peer(),
       InstallSnapshot{hard_state_.term, probe, std::move(chunk), identity_.boot_id,
                       std::move(history)},
       &ready_.send_now);
}

void Raft::SnapshotBytes(const SnapshotChunk& chunk) {
  if (!leads()) return;
  auto& leader = std::get<Leader>(role_);
  for (Progress& peer : leader.peers) {
    SnapshotTransfer* transfer = peer.transfer();
    if (transfer == nullptr || transfer->snapshot() != chunk.snapshot) continue;
    if (!transfer->FinishRead(chunk)) continue;
    if (!chunk.bytes.empty()) {
      SendChunk(peer, transfer->last_probe(), chunk);
    } else if (chunk.snapshot == *snapshot_) {
      transfer->StartOver();
    } else {
      BeginTransferTo(&peer);
    }
  }
}

}  // namespace tidemark::raft
