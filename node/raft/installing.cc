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
  const LogPosition last = chunk.snapshot.last_included;
  if (install.term < hard_state_.term) {
    Reply(header, NewerTerm{hard_state_.term});
    return;
  }
  const LeaderMessage message{header.from, {install.boot_id, install.term, install.probe}};
  if (!AcceptSender(now, header, message)) return;
  if (ContradictsSnapshot(install)) return HandleContradiction(header.from.id, last.index);
  if (last.index <= commit_index_) {
    // Acknowledge the snapshot without receiving it, because this node has already committed all
    // its entries.
    incoming_.reset();
    AcknowledgeSnapshot(message, last.index);
    return;
  }
  if (!Expects(message, install.chunk.snapshot)) return;
  const bool next = !incoming_->failed && chunk.offset == incoming_->received &&
                    !chunk.bytes.empty() && chunk.end() <= chunk.snapshot.bytes;
  // Reply at once to a probe (a message without bytes) or to an unexpected chunk. An accepted chunk
  // is answered after it is written.
  if (!next) return AnswerInstall();
  incoming_->received = chunk.end();
  if (chunk.end() == chunk.snapshot.bytes) installing_ = chunk.snapshot;
  ++incoming_->unwritten_chunks;
  ready_.snapshot_chunks.push_back(std::move(chunk));
}

// Returns whether the snapshot conflicts with this node's committed entries. This is checked before
// anything is written, because this node may have the only copy of those entries.
bool Raft::ContradictsSnapshot(const InstallSnapshot& install) const {
  const LogPosition last = install.chunk.snapshot.last_included;
  return ContradictsCommitted(last, HistoryHash()) ||
         (install.history && DiffersInCommitted(last.index, *install.history));
}

// Returns whether to accept a snapshot message from this sender. A sender with a newer term is
// accepted. One in the current term must already be the known leader, because a snapshot message
// may be old and does not prove that its sender is alive.
bool Raft::AcceptSender(Time now, const Header& header, const LeaderMessage& message) {
  if (StillFollows(message)) return true;
  const bool needs_heartbeat = message.echo.term == hard_state_.term && !leads();
  return !needs_heartbeat && AcceptLeader(now, header, message.echo.term);
}

// Returns whether the message belongs to the snapshot that is being received. Begins to receive a
// new one if necessary. A leader only ever changes to a newer snapshot, so a message about an older
// one is late.
bool Raft::Expects(const LeaderMessage& message, const Snapshot& snapshot) {
  if (snapshot.last_included.term > message.echo.term) {
    Report(RefusedSnapshot{snapshot.last_included.term, message.echo.term});
    return false;
  }
  const bool same = incoming_ && incoming_->snapshot == snapshot;
  const bool late = incoming_ && !same && incoming_->last_message.echo.term == message.echo.term &&
                    snapshot.last_included.index < incoming_->snapshot.last_included.index;
  if (late) return false;
  if (!same) incoming_ = IncomingSnapshot{.snapshot = snapshot};
  const LeaderMessage before = std::exchange(incoming_->last_message, message);
  ProbeEcho& echo = incoming_->last_message.echo;
  // Messages from one leader may be reordered, so keep the highest probe number.
  const bool continues = before.echo.term == echo.term && before.echo.boot_id == echo.boot_id;
  if (continues) echo.probe = std::max(echo.probe, before.echo.probe);
  return true;
}

// Returns whether this node still follows the leader that sent the message. If not, the message
// must get no reply: a new leader numbers its probes differently, and sends its own probe if it
// sends the same file.
bool Raft::StillFollows(const LeaderMessage& message) const {
  const auto* follower = std::get_if<Follower>(&role_);
  return follower != nullptr && follower->leader == message.leader.id &&
         hard_state_.term == message.echo.term;
}

void Raft::AnswerInstall() {
  if (!StillFollows(incoming_->last_message)) return;
  const Snapshot& snapshot = incoming_->snapshot;
  Send(incoming_->last_message.leader,
       InstallReply{hard_state_.term, incoming_->last_message.echo, snapshot.last_included,
                    snapshot.bytes, snapshot.checksum, incoming_->received, incoming_->written},
       &ready_.send_durable);
}

// Acknowledges the snapshot with an AppendReply. The reply has round 0, so it confirms no heartbeat
// round, because the leader's message may be older than the current round.
void Raft::AcknowledgeSnapshot(const LeaderMessage& message, Index last) {
  const RoundEcho echo{message.echo.boot_id, message.echo.term, /*round=*/0};
  Send(message.leader, AppendReply{hard_state_.term, echo, Appended{last}}, &ready_.send_durable);
}

void Raft::ChunkWritten(const Snapshot& snapshot, uint64_t end, bool had_space) {
  if (!had_space) EndInstallation(snapshot);
  // A result is expected while some chunk is unwritten. A failure is also accepted later, because
  // the disk reports the last chunk a second time if it lacks space to install the file.
  const bool awaited = incoming_ && (incoming_->unwritten_chunks > 0 || !had_space);
  if (!awaited || incoming_->snapshot != snapshot) return;
  if (incoming_->unwritten_chunks > 0) --incoming_->unwritten_chunks;
  if (had_space) {
    incoming_->written = std::max(incoming_->written, std::min(end, incoming_->received));
  } else {
    incoming_->failed = true;
  }
  if (incoming_->failed && incoming_->unwritten_chunks == 0) incoming_->StartOver();
  AnswerInstall();
}

bool Raft::SnapshotInstalled(Time now, const Snapshot& snapshot, const TermHashes& hashes) {
  const Index last = snapshot.last_included.index;
  EndInstallation(snapshot);
  std::optional<LeaderMessage> message;
  if (incoming_ && incoming_->snapshot == snapshot) {
    message = std::move(incoming_->last_message);
    incoming_.reset();
  }
  const bool ahead = last > commit_index_;
  // Check again that the snapshot agrees with this node's committed entries. The earlier check
  // covered only the last few terms, and this node may have committed more since.
  const Index common = std::min(last, commit_index_);
  if (Differ(hashes.At(common), log_.HashAt(common))) {
    HandleContradiction(message ? message->leader.id : NodeId("a leader"), common);
    if (!ahead) return false;
  }
  if (ahead && leads() && !log_.Holds(snapshot.last_included, hashes.At(last))) {
    Report(SnapshotContradictsLog{last});
    StepDown(now, SteppedDown::Why::kContradictsCommit);
  }
  // Adopt the snapshot's term if it is higher. That can happen if this node has taken a new
  // identity since the last chunk, which resets its term to zero.
  const Term term = snapshot.last_included.term;
  if (ahead && term > hard_state_.term) AdoptTerm(now, term);
  if (ahead) Replace(snapshot, hashes);
  AdoptSnapshot(snapshot);
  // Acknowledge only to the leader that sent the snapshot. A new leader finds out with its next
  // heartbeat.
  if (message && StillFollows(*message)) AcknowledgeSnapshot(*message, last);
  return ahead;
}

// Keeps the log if it has the snapshot's last entry, and discards it otherwise (figure 13, steps 6
// and 7). In both cases everything up to the snapshot is committed and on disk, as part of the
// snapshot if not in the log.
//
// The snapshot's file is in place before the LogBase is on disk. If the node crashes in between,
// its next start finds that the log does not contain the snapshot's last entry, and begins an empty
// log after it.
void Raft::Replace(const Snapshot& snapshot, const TermHashes& hashes) {
  const Index last = snapshot.last_included.index;
  if (!log_.Holds(snapshot.last_included, hashes.At(last))) {
    log_.ResetTo(snapshot.last_included, snapshot.configuration, hashes);
    for (Unpersisted& step : unpersisted_) step.last_index = std::min(step.last_index, last);
    ready_.records.emplace_back(LogBase{snapshot.last_included, snapshot.configuration.cluster});
    log_changed_ = true;
    durable_index_ = last;
  }
  durable_index_ = std::max(durable_index_, last);
  CommitUpTo(last);
}

void Raft::SnapshotRefused(const Snapshot& snapshot) {
  EndInstallation(snapshot);
  if (incoming_ && incoming_->snapshot == snapshot) incoming_->StartOver();
}

// Starts loading `snapshot`, or refuses it and returns false. Only the last snapshot received can
// be loaded, because the disk keeps no other, and only if it is ahead of the commit index. A leader
// refuses, because a loading node cannot apply entries. During the load no entries are accepted, as
// they would pile up in memory.
bool Raft::BeginLoad(Time now, const Snapshot& snapshot) {
  const bool is_on_disk =
      incoming_ && incoming_->snapshot == snapshot && incoming_->received == snapshot.bytes;
  if (!is_on_disk || leads() || snapshot.last_included.index <= commit_index_) {
    SnapshotRefused(snapshot);
    return false;
  }
  if (role() == Role::kCandidate) BecomeFollower({.election_deadline = DrawElectionDeadline(now)});
  loading_ = true;
  return true;
}

// Ends the installation of `snapshot`. If a later snapshot is being installed, that one stays
// pending until the disk reports on it.
void Raft::EndInstallation(const Snapshot& snapshot) {
  if (installing_ == snapshot) installing_.reset();
}

}  // namespace tidemark::raft
