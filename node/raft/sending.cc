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
constexpr uint64_t kMaxRepeatedProbeBytes = uint64_t{4} << 10;

}  // namespace

void Raft::SendCatchUp(const NodeId& peer) {
  TM_ASSERT(is_leader());
  peers_to_catch_up_.push_back(peer);
}

bool Raft::TryNotifyCommitted(const NodeId& peer, Index index) {
  TM_ASSERT(is_leader() && index <= commit_index_);
  Progress* progress = FindPeer(peer);
  if (progress == nullptr || !progress->is_replicating()) return false;
  if (progress->match_index() < index) return false;
  progress->SetCommitNoticeDue();
  return true;
}

bool Raft::HasCatchUpRequest(const Progress& peer) const {
  const auto& ids = peers_to_catch_up_;
  return !ids.empty() && std::ranges::contains(ids, peer.member().id);
}

void Raft::SendAppends() {
  auto& leader = std::get<Leader>(role_);
  // Send commit notices unprompted only when the whole log is committed. One notice then covers all
  // the entries.
  const bool is_all_committed = commit_index_ == log_.last_index();
  for (Progress& peer : leader.peers) {
    SendAppendsTo(&peer, peer.is_round_due() || HasCatchUpRequest(peer));
    if (options_.log_on_disk) MaybeReadLogFor(&peer);
    if (is_all_committed || peer.is_commit_notice_due()) SendCommitNotice(&peer);
    if (peer.ping_state().is_ping_due) SendPing(peer);
    peer.ClearDueFlags();
  }
  peers_to_catch_up_.clear();
  MaybeSendTimeoutNow();
}

void Raft::SendAppendsTo(Progress* peer, bool must_send) {
  if (peer->needs_rollback_notice()) {
    if (must_send) SendRollbackNotice(*peer);
    return;
  }
  if (peer->next_index().Prev() < SendableBase()) return SendSnapshot(peer, must_send);
  while (FindEntry(peer, peer->next_index()) != nullptr &&
         peer->MaySendEntries(options_.max_inflight_messages, options_.max_inflight_bytes)) {
    const bool is_repeated_probe = !peer->is_replicating() && peer->is_probe_in_flight();
    const Index prev_index = std::max(peer->next_index().Prev(), log_.base().index);
    SendAppend(peer, !is_repeated_probe || log_.BytesAfter(prev_index) <= kMaxRepeatedProbeBytes);
    must_send = false;
  }
  if (must_send) SendAppend(peer, /*with_entries=*/false);
}

void Raft::SendRollbackNotice(const Progress& peer) {
  const uint64_t round = std::get<Leader>(role_).rounds.last_round();
  const LogPosition lost_position = *peer.lost_entry();
  Send(peer.member(),
       RollbackNotice{hard_state_.term, round, lost_position, identity_.boot_id,
                      log_.HashAt(lost_position.index)},
       &ready_.immediate_messages);
}

void Raft::SendAppend(Progress* peer, bool with_entries) {
  const Index prev_index = peer->next_index().Prev();
  Body body = AppendEntries{hard_state_.term,
                            log_.PositionAt(prev_index),
                            {},
                            commit_index_,
                            std::get<Leader>(role_).rounds.last_round(),
                            identity_.boot_id,
                            log_.HashAt(prev_index)};
  auto& append = std::get<AppendEntries>(body);
  size_t batch_bytes = 0;
  for (Index i = prev_index.Next(); with_entries; i = i.Next()) {
    const EntryRef* const entry = FindEntry(peer, i);
    if (entry == nullptr) break;
    const size_t bytes_with_entry = batch_bytes + (*entry)->SizeBytes();
    const bool is_full = append.entries.size() == options_.max_entries_per_message ||
                         bytes_with_entry > options_.max_bytes_per_message;
    if (is_full && !append.entries.empty()) break;
    append.entries.push_back(*entry);
    batch_bytes = bytes_with_entry;
  }
  peer->OnAppendSent(append.entries.size(), batch_bytes, commit_index_,
                     options_.accept_any_probe_reply);
  // Entries may be sent before they are on the leader's own disk, because the leader counts itself
  // towards a majority only after that (dissertation §10.2.1).
  Send(peer->member(), std::move(body), &ready_.immediate_messages);
}

// Sends the commit index to a peer that is replicating normally, unless an earlier message has
// already carried it.
void Raft::SendCommitNotice(Progress* peer) {
  const Index notice_index = std::min(commit_index_, peer->next_index().Prev());
  if (!peer->is_replicating() || peer->sent_commit_index() >= notice_index) return;
  peer->OnCommitNoticeSent(notice_index);
  Send(peer->member(),
       CommitNotice{hard_state_.term, log_.PositionAt(notice_index), log_.HashAt(notice_index)},
       &ready_.immediate_messages);
}

// Sends a heartbeat to a peer that needs a snapshot. Even a rejection shows that the peer follows
// this leader. `prev` is the peer's last acknowledged entry, if any, so that a disk rollback is
// detected.
void Raft::SendHeartbeatDuringSnapshot(const Progress& peer) {
  const LogPosition needed_entry =
      peer.awaits_snapshot() ? log_.base() : peer.snapshot_transfer()->snapshot().last_included;
  const LogPosition last_acked = peer.last_acked_entry();
  const LogPosition prev = last_acked.index ? last_acked : needed_entry;
  Send(peer.member(),
       AppendEntries{hard_state_.term,
                     prev,
                     {},
                     commit_index_,
                     std::get<Leader>(role_).rounds.last_round(),
                     identity_.boot_id,
                     log_.HashAt(prev.index)},
       &ready_.immediate_messages);
}

void Raft::SendSnapshot(Progress* peer, bool must_send) {
  // Start a snapshot transfer if none is running, or if the peer has the whole snapshot and still
  // needs compacted entries. A newer snapshot does not interrupt a running transfer.
  const SnapshotTransfer* current_transfer = peer->snapshot_transfer();
  if (current_transfer == nullptr ||
      current_transfer->snapshot().last_included.index <= peer->match_index()) {
    BeginSnapshotTransfer(peer);
  } else if (IsSnapshotTransferObsolete(*peer)) {
    peer->AwaitSnapshot();
  }
  if (must_send) SendHeartbeatDuringSnapshot(*peer);
  if (peer->awaits_snapshot()) return;
  SnapshotTransfer& transfer = *peer->snapshot_transfer();
  if (transfer.is_probe_due()) {
    SendSnapshotChunk(*peer, transfer.StartProbe(), {transfer.snapshot(), 0, {}});
  }
  while (auto read =
             transfer.NextRead(options_.snapshot_chunk_bytes, options_.max_inflight_chunks)) {
    ready_.snapshot_reads.push_back(*std::move(read));
  }
}

// Returns whether to give up a snapshot transfer: the peer is unresponsive, and the entries after
// that snapshot are gone. The peer would need a second snapshot anyway. False if
// LogRetention::resident_bytes is zero.
bool Raft::IsSnapshotTransferObsolete(const Progress& peer) const {
  return retention_.resident_bytes > 0 && !IsResponsive(peer) &&
         peer.snapshot_transfer()->snapshot().last_included.index < SendableBase();
}

// Starts sending the snapshot to `peer`, or makes the peer wait if the snapshot is too old. If
// entries may leave memory early (LogRetention::resident_bytes), only a responsive peer gets the
// snapshot, and the entries after it are kept for that peer.
void Raft::BeginSnapshotTransfer(Progress* peer) {
  const bool evicts_early = retention_.resident_bytes > 0;
  if (snapshot_index() < SendableBase()) return peer->AwaitSnapshot();
  if (evicts_early && !IsResponsive(*peer)) return peer->AwaitSnapshot();
  peer->BeginSnapshotTransfer(*snapshot_);
  if (evicts_early) peer->RestartCatchUpTracker(LastHeartbeatTime());
}

Index Raft::required_snapshot_index() const {
  const Index base = SendableBase();
  if (!is_leader() || snapshot_index() >= base) return Index();
  const auto is_waiting = [this](const Progress& peer) {
    return peer.awaits_snapshot() && IsResponsive(peer);
  };
  return std::ranges::any_of(peers(), is_waiting) ? base : Index();
}

void Raft::SendSnapshotChunk(const Progress& peer, uint64_t probe_number, SnapshotChunk chunk) {
  RecentTerms recent_terms = log_.RecentTermsAt(chunk.snapshot.last_included.index);
  Send(peer.member(),
       InstallSnapshot{hard_state_.term, probe_number, std::move(chunk), identity_.boot_id,
                       std::move(recent_terms)},
       &ready_.immediate_messages);
}

void Raft::OnSnapshotChunkRead(const SnapshotChunk& chunk) {
  if (!is_leader()) return;
  auto& leader = std::get<Leader>(role_);
  for (Progress& peer : leader.peers) {
    SnapshotTransfer* transfer = peer.snapshot_transfer();
    if (transfer == nullptr || transfer->snapshot() != chunk.snapshot) continue;
    if (!transfer->FinishRead(chunk)) continue;
    if (!chunk.bytes.empty()) {
      SendSnapshotChunk(peer, transfer->last_probe_number(), chunk);
    } else if (chunk.snapshot == *snapshot_) {
      transfer->Restart();
    } else {
      BeginSnapshotTransfer(&peer);
    }
  }
}

}  // namespace tidemark::raft
