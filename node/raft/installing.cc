// The follower's code for receiving and installing a snapshot (§7, figure 13).
#include <algorithm>
#include <optional>
#include <utility>
#include <variant>

#include "common/base/assert.h"
#include "node/raft/raft.h"

namespace tidemark::raft {

void Raft::HandleInstallSnapshot(Time now, const Header& header, InstallSnapshot& install) {
  SnapshotChunk& chunk = install.chunk;
  const LogPosition last_included = chunk.snapshot.last_included;
  if (install.term < hard_state_.term) {
    SendDurableReply(header, NewerTerm{hard_state_.term});
    return;
  }
  const ReplyContext reply_context{header.from,
                                   {install.boot_id, install.term, install.probe_number}};
  if (!AcceptSnapshotSender(now, header, reply_context)) return;
  if (SnapshotContradictsCommitted(install)) {
    return OnCommitContradicted(header.from.id, last_included.index);
  }
  if (last_included.index <= commit_index_) {
    // Acknowledge the snapshot without receiving it, because this node has already committed all
    // its entries.
    incoming_snapshot_.reset();
    AcknowledgeSnapshot(reply_context, last_included.index);
    return;
  }
  if (!TrackIncomingSnapshot(reply_context, install.chunk.snapshot)) return;
  const bool is_next_chunk =
      !incoming_snapshot_->has_write_failed && chunk.offset == incoming_snapshot_->received_bytes &&
      !chunk.bytes.empty() && chunk.end_offset() <= chunk.snapshot.file_bytes;
  // Reply at once to a probe (a message without bytes) or to an unexpected chunk. An accepted chunk
  // is answered after it is written.
  if (!is_next_chunk) return SendInstallReply();
  incoming_snapshot_->received_bytes = chunk.end_offset();
  if (chunk.end_offset() == chunk.snapshot.file_bytes) installing_snapshot_ = chunk.snapshot;
  ++incoming_snapshot_->unwritten_chunk_count;
  ready_.snapshot_chunks.push_back(std::move(chunk));
}

// Returns whether the snapshot conflicts with this node's committed entries. This is checked before
// anything is written, because this node may have the only copy of those entries.
bool Raft::SnapshotContradictsCommitted(const InstallSnapshot& install) const {
  const LogPosition last_included = install.chunk.snapshot.last_included;
  return ContradictsCommitted(last_included, HistoryHash()) ||
         (install.recent_terms &&
          DiffersFromCommittedLog(last_included.index, *install.recent_terms));
}

// Returns whether to accept a snapshot message from this sender. A sender with a newer term is
// accepted. One in the current term must already be the known leader, because a snapshot message
// may be old and does not prove that its sender is alive.
bool Raft::AcceptSnapshotSender(Time now, const Header& header, const ReplyContext& reply_context) {
  if (IsFromCurrentLeader(reply_context)) return true;
  const bool needs_heartbeat = reply_context.echo.term == hard_state_.term && !is_leader();
  return !needs_heartbeat && AcceptLeader(now, header, reply_context.echo.term);
}

// Returns whether the message belongs to the snapshot that is being received. Begins to receive a
// new one if necessary. A leader only ever changes to a newer snapshot, so a message about an older
// one is late.
bool Raft::TrackIncomingSnapshot(const ReplyContext& reply_context, const Snapshot& snapshot) {
  if (snapshot.last_included.term > reply_context.echo.term) {
    ReportEvent(RefusedSnapshot{snapshot.last_included.term, reply_context.echo.term});
    return false;
  }
  const bool is_same_snapshot = incoming_snapshot_ && incoming_snapshot_->snapshot == snapshot;
  const bool is_late =
      incoming_snapshot_ && !is_same_snapshot &&
      incoming_snapshot_->reply_context.echo.term == reply_context.echo.term &&
      snapshot.last_included.index < incoming_snapshot_->snapshot.last_included.index;
  if (is_late) return false;
  if (!is_same_snapshot) incoming_snapshot_ = IncomingSnapshot{.snapshot = snapshot};
  const ReplyContext previous_context =
      std::exchange(incoming_snapshot_->reply_context, reply_context);
  ProbeEcho& echo = incoming_snapshot_->reply_context.echo;
  // Messages from one leader may be reordered, so keep the highest probe number.
  const bool is_same_leader =
      previous_context.echo.term == echo.term && previous_context.echo.boot_id == echo.boot_id;
  if (is_same_leader) {
    echo.probe_number = std::max(echo.probe_number, previous_context.echo.probe_number);
  }
  return true;
}

// Returns whether this node still follows the leader that sent the message. If not, the message
// must get no reply: a new leader numbers its probes differently, and sends its own probe if it
// sends the same file.
bool Raft::IsFromCurrentLeader(const ReplyContext& reply_context) const {
  const auto* follower = std::get_if<Follower>(&role_);
  return follower != nullptr && follower->leader == reply_context.leader.id &&
         hard_state_.term == reply_context.echo.term;
}

void Raft::SendInstallReply() {
  if (!IsFromCurrentLeader(incoming_snapshot_->reply_context)) return;
  const Snapshot& snapshot = incoming_snapshot_->snapshot;
  Send(incoming_snapshot_->reply_context.leader,
       InstallReply{hard_state_.term, incoming_snapshot_->reply_context.echo,
                    snapshot.last_included, snapshot.file_bytes, snapshot.checksum,
                    incoming_snapshot_->received_bytes, incoming_snapshot_->written_bytes},
       &ready_.durable_messages);
}

// Acknowledges the snapshot with an AppendReply. The reply has round 0, so it confirms no heartbeat
// round, because the leader's message may be older than the current round.
void Raft::AcknowledgeSnapshot(const ReplyContext& reply_context, Index last_index) {
  const RoundEcho echo{reply_context.echo.boot_id, reply_context.echo.term, /*round=*/0};
  Send(reply_context.leader, AppendReply{hard_state_.term, echo, AppendAccepted{last_index}},
       &ready_.durable_messages);
}

void Raft::OnChunkWritten(const Snapshot& snapshot, uint64_t end_offset, bool had_space) {
  if (!had_space) ClearInstallingSnapshot(snapshot);
  // A result is expected while some chunk is unwritten. A failure is also accepted later, because
  // the disk reports the last chunk a second time if it lacks space to install the file.
  const bool is_expected =
      incoming_snapshot_ && (incoming_snapshot_->unwritten_chunk_count > 0 || !had_space);
  if (!is_expected || incoming_snapshot_->snapshot != snapshot) return;
  if (incoming_snapshot_->unwritten_chunk_count > 0) --incoming_snapshot_->unwritten_chunk_count;
  if (had_space) {
    incoming_snapshot_->written_bytes =
        std::max(incoming_snapshot_->written_bytes,
                 std::min(end_offset, incoming_snapshot_->received_bytes));
  } else {
    incoming_snapshot_->has_write_failed = true;
  }
  if (incoming_snapshot_->has_write_failed && incoming_snapshot_->unwritten_chunk_count == 0) {
    incoming_snapshot_->Restart();
  }
  SendInstallReply();
}

bool Raft::OnSnapshotInstalled(Time now, const Snapshot& snapshot, const TermHashes& hashes) {
  const Index last_index = snapshot.last_included.index;
  ClearInstallingSnapshot(snapshot);
  std::optional<ReplyContext> reply_context;
  if (incoming_snapshot_ && incoming_snapshot_->snapshot == snapshot) {
    reply_context = std::move(incoming_snapshot_->reply_context);
    incoming_snapshot_.reset();
  }
  const bool is_ahead = last_index > commit_index_;
  // Check again that the snapshot agrees with this node's committed entries. The earlier check
  // covered only the last few terms, and this node may have committed more since.
  const Index common_index = std::min(last_index, commit_index_);
  if (HashesDiffer(hashes.HashAt(common_index), log_.HashAt(common_index))) {
    OnCommitContradicted(reply_context ? reply_context->leader.id : NodeId("a leader"),
                         common_index);
    if (!is_ahead) return false;
  }
  if (is_ahead && is_leader() &&
      !log_.MatchesWithHash(snapshot.last_included, hashes.HashAt(last_index))) {
    ReportEvent(SnapshotContradictsLog{last_index});
    StepDown(now, SteppedDown::Reason::kContradictsCommit);
  }
  // Adopt the snapshot's term if it is higher. That can happen if this node has taken a new
  // identity since the last chunk, which resets its term to zero.
  const Term term = snapshot.last_included.term;
  if (is_ahead && term > hard_state_.term) AdoptTerm(now, term);
  if (is_ahead) RestoreFromSnapshot(snapshot, hashes);
  AdoptSnapshot(snapshot);
  // Acknowledge only to the leader that sent the snapshot. A new leader finds out with its next
  // heartbeat.
  if (reply_context && IsFromCurrentLeader(*reply_context)) {
    AcknowledgeSnapshot(*reply_context, last_index);
  }
  return is_ahead;
}

// Keeps the log if it has the snapshot's last entry, and discards it otherwise (figure 13, steps 6
// and 7). In both cases everything up to the snapshot is committed and on disk, as part of the
// snapshot if not in the log.
//
// The snapshot's file is in place before the LogBase is on disk. If the node crashes in between,
// its next start finds that the log does not contain the snapshot's last entry, and begins an empty
// log after it.
void Raft::RestoreFromSnapshot(const Snapshot& snapshot, const TermHashes& hashes) {
  const Index last_index = snapshot.last_included.index;
  if (!log_.MatchesWithHash(snapshot.last_included, hashes.HashAt(last_index))) {
    log_.ResetTo(snapshot.last_included, snapshot.configuration, hashes);
    for (UnpersistedBatch& batch : unpersisted_batches_) {
      batch.last_index = std::min(batch.last_index, last_index);
    }
    ready_.records.emplace_back(LogBase{snapshot.last_included, snapshot.configuration.cluster});
    has_log_changed_ = true;
    durable_index_ = last_index;
  }
  durable_index_ = std::max(durable_index_, last_index);
  CommitUpTo(last_index);
}

void Raft::OnSnapshotRefused(const Snapshot& snapshot) {
  ClearInstallingSnapshot(snapshot);
  if (incoming_snapshot_ && incoming_snapshot_->snapshot == snapshot) incoming_snapshot_->Restart();
}

// Starts loading `snapshot`, or refuses it and returns false. Only the last snapshot received can
// be loaded, because the disk keeps no other, and only if it is ahead of the commit index. A leader
// refuses, because a loading node cannot apply entries. During the load no entries are accepted, as
// they would pile up in memory.
bool Raft::BeginSnapshotLoad(Time now, const Snapshot& snapshot) {
  const bool is_on_disk = incoming_snapshot_ && incoming_snapshot_->snapshot == snapshot &&
                          incoming_snapshot_->received_bytes == snapshot.file_bytes;
  if (!is_on_disk || is_leader() || snapshot.last_included.index <= commit_index_) {
    OnSnapshotRefused(snapshot);
    return false;
  }
  if (role() == Role::kCandidate) {
    BecomeFollower({.election_deadline = RandomElectionDeadline(now)});
  }
  is_loading_snapshot_ = true;
  return true;
}

// Ends the installation of `snapshot`. If a later snapshot is being installed, that one stays
// pending until the disk reports on it.
void Raft::ClearInstallingSnapshot(const Snapshot& snapshot) {
  if (installing_snapshot_ == snapshot) installing_snapshot_.reset();
}

}  // namespace tidemark::raft
