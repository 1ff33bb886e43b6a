// The leader's code for handling replies from peers and committing entries (§5.3, §5.4.2).
#include <variant>

#include "common/base/assert.h"
#include "common/base/overloaded.h"
#include "node/raft/raft.h"

namespace tidemark::raft {

// Returns the Progress of a reply's sender, or null unless the reply answers a message from this
// node's current leadership. A higher `term` makes this node step down. The caller must call
// RecordReply to count the reply.
Progress* Raft::FindReplyingPeer(Time now, const Header& header, Term term, const RoundEcho& echo) {
  if (term > hard_state_.term) AdoptTerm(now, term);
  if (!is_leader() || term != hard_state_.term) return nullptr;
  // Ignore a reply to another leader's message, or to one from this node's earlier term or run.
  if (echo.term != hard_state_.term || echo.boot_id != identity_.boot_id) return nullptr;
  Progress* peer = FindPeer(header.from.id);
  if (peer == nullptr || peer->member() != header.from) return nullptr;
  const HeartbeatRounds& rounds = std::get<Leader>(role_).rounds;
  return echo.round <= rounds.last_round() ? peer : nullptr;
}

// Records a reply that shows that the peer's log matches this node's up to `match_index`.
void Raft::RecordReply(Time now, const RoundEcho& echo, Index match_index, Progress* peer) {
  auto& leader = std::get<Leader>(role_);
  const Time old_confirmed_at = peer->last_confirmed_at();
  peer->OnReply(now, echo.round, leader.rounds.StartTimeOf(echo.round), match_index);
  if (peer->last_confirmed_at() != old_confirmed_at) leader.quorum_deadline.reset();
}

void Raft::HandleNewerTerm(Time now, const NewerTerm& newer) {
  if (newer.term > hard_state_.term) AdoptTerm(now, newer.term);
}

void Raft::HandleAppendReply(Time now, const Header& header, const AppendReply& reply) {
  Progress* peer = FindReplyingPeer(now, header, reply.term, reply.echo);
  if (peer == nullptr) return;
  std::visit(Overloaded{[&](const AppendAccepted& result) {
                          HandleAppendAccepted(now, reply.echo, result, peer);
                        },
                        [&](const AppendConflict& result) {
                          HandleAppendConflict(now, reply.echo, result, peer);
                        }},
             reply.result);
  ConfirmReads(now);
}

void Raft::HandleAppendAccepted(Time now, const RoundEcho& echo, const AppendAccepted& accepted,
                                Progress* peer) {
  const uint64_t last_round = std::get<Leader>(role_).rounds.last_round();
  if (peer->needs_rollback_notice() &&
      !peer->TryRecoverFromRollback(accepted, echo.round, last_round)) {
    return;
  }
  RecordReply(now, echo, accepted.match_index, peer);
  if (accepted.match_index > log_.last_index()) return;
  ReportSnapshotSent(*peer, accepted.match_index);
  peer->OnAppendAccepted(accepted.match_index, log_, SendableBase(), last_round);
  peer->UpdateCatchUpTracker(now, log_, SendableBase(), options_.keep_log_bytes);
  AdvanceCommit(now);
}

// Handles a rejected AppendEntries. The reply does not count towards a quorum if it shows that a
// voter's disk was rolled back. That voter may have forgotten a vote for a newer leader.
void Raft::HandleAppendConflict(Time now, const RoundEcho& echo, const AppendConflict& conflict,
                                Progress* peer) {
  if (peer->needs_rollback_notice()) return;
  const bool proves_rollback = peer->ProvesRollback(conflict, echo.round);
  if (proves_rollback && voter_set().Contains(peer->member())) {
    return HandlePeerRollback(conflict, peer);
  }
  if (proves_rollback) peer->ResetMatchIndex();
  RecordReply(now, echo, Index(), peer);
  peer->OnAppendRejected(conflict, log_);
}

void Raft::HandlePeerRollback(const AppendConflict& conflict, Progress* peer) {
  auto& leader = std::get<Leader>(role_);
  const LogPosition lost_position = peer->last_acked_entry();
  const Member member = peer->member();
  ReportEvent(PeerRolledBack{member.id, lost_position, FirstMissingIndex(conflict)});
  peer->MarkRolledBack(lost_position, leader.rounds.last_round());
  leader.quorum_deadline.reset();
  peers_to_catch_up_.push_back(member.id);
}

void Raft::ReportSnapshotSent(const Progress& peer, Index match_index) {
  const SnapshotTransfer* transfer = peer.snapshot_transfer();
  if (transfer == nullptr || match_index < transfer->snapshot().last_included.index) return;
  ReportEvent(SnapshotSent{peer.member().id, transfer->snapshot().last_included.index,
                           transfer->snapshot().file_bytes, transfer->sent_bytes()});
}

// Handles a peer's report on how much of a snapshot it has. Such a reply confirms no heartbeat
// round, so it does not count towards a quorum.
void Raft::HandleInstallReply(Time now, const Header& header, const InstallReply& reply) {
  const RoundEcho echo{reply.echo.boot_id, reply.echo.term, /*round=*/0};
  Progress* peer = FindReplyingPeer(now, header, reply.term, echo);
  if (peer == nullptr || peer->needs_rollback_notice()) return;
  SnapshotTransfer* transfer = peer->snapshot_transfer();
  if (transfer == nullptr || !transfer->IsSameFile(reply)) return;
  transfer->OnReply(reply);
  peer->OnSnapshotProgress(now);
}

// "If there exists an N such that N > commitIndex, a majority of matchIndex[i] >= N, and
// log[N].term == currentTerm: set commitIndex = N" (figure 2, §5.4.2).
void Raft::AdvanceCommit(Time now) {
  if (commit_index_ == log_.last_index()) return;
  const Index quorum_index = voter_set().QuorumIndex([this](const Member& voter) {
    return VoterProgress(voter, durable_index_, &Progress::match_index);
  });
  if (quorum_index <= commit_index_ || log_.TermAt(quorum_index) != hard_state_.term) return;
  CommitUpTo(quorum_index);
  ConfirmReads(now);
}

}  // namespace tidemark::raft
