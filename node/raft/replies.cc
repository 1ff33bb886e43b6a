// The leader's code for handling replies from peers and committing entries (§5.3, §5.4.2).
#include <variant>

#include "common/base/assert.h"
#include "common/base/overloaded.h"
#include "node/raft/raft.h"

namespace tidemark::raft {

// Returns the Progress of a reply's sender, or null unless the reply answers a message from this
// node's current leadership. A higher `term` makes this node step down. The caller must call
// CountAnswer to count the reply.
Progress* Raft::AnsweringPeer(Time now, const Header& header, Term term, const RoundEcho& echo) {
  if (term > hard_state_.term) AdoptTerm(now, term);
  if (!leads() || term != hard_state_.term) return nullptr;
  // Ignore a reply to another leader's message, or to one from this node's earlier term or run.
  if (echo.term != hard_state_.term || echo.boot_id != identity_.boot_id) return nullptr;
  Progress* peer = FindPeer(header.from.id);
  if (peer == nullptr || peer->peer() != header.from) return nullptr;
  const Rounds& rounds = std::get<Leader>(role_).rounds;
  return echo.round <= rounds.last() ? peer : nullptr;
}

// Records a reply that shows that the peer's log matches this node's up to `has`.
void Raft::CountAnswer(Time now, const RoundEcho& echo, Index has, Progress* peer) {
  auto& leader = std::get<Leader>(role_);
  const Time followed = peer->last_followed();
  peer->Answered(now, echo.round, leader.rounds.BegunAt(echo.round), has);
  if (peer->last_followed() != followed) leader.quorum_deadline.reset();
}

void Raft::HandleNewerTerm(Time now, const NewerTerm& newer) {
  if (newer.term > hard_state_.term) AdoptTerm(now, newer.term);
}

void Raft::HandleAppendReply(Time now, const Header& header, const AppendReply& reply) {
  Progress* peer = AnsweringPeer(now, header, reply.term, reply.echo);
  if (peer == nullptr) return;
  std::visit(Overloaded{[&](const Appended& one) { HandleAppended(now, reply.echo, one, peer); },
                        [&](const Conflict& one) { HandleConflict(now, reply.echo, one, peer); }},
             reply.result);
  ConfirmReads(now);
}

void Raft::HandleAppended(Time now, const RoundEcho& echo, const Appended& appended,
                          Progress* peer) {
  const uint64_t last_round = std::get<Leader>(role_).rounds.last();
  if (peer->is_sent_rollback() && !peer->Recover(appended, echo.round, last_round)) return;
  CountAnswer(now, echo, appended.match_index, peer);
  if (appended.match_index > log_.last_index()) return;
  ReportSnapshotSent(*peer, appended.match_index);
  peer->Matched(appended.match_index, log_, SendableBase(), last_round);
  peer->EntriesAcknowledged(now, log_, SendableBase(), options_.keep_log_bytes);
  AdvanceCommit(now);
}

// Handles a rejected AppendEntries. The reply does not count towards a quorum if it shows that a
// voter's disk was rolled back. That voter may have forgotten a vote for a newer leader.
void Raft::HandleConflict(Time now, const RoundEcho& echo, const Conflict& conflict,
                          Progress* peer) {
  if (peer->is_sent_rollback()) return;
  const bool proof = peer->ProvesRollback(conflict, echo.round);
  if (proof && voter_set().Has(peer->peer())) return HandlePeerRollback(conflict, peer);
  if (proof) peer->ForgetMatch();
  CountAnswer(now, echo, Index(), peer);
  peer->Conflicted(conflict, log_);
}

void Raft::HandlePeerRollback(const Conflict& conflict, Progress* peer) {
  auto& leader = std::get<Leader>(role_);
  const LogPosition lost = peer->acknowledged();
  const Member member = peer->peer();
  Report(PeerRolledBack{member.id, lost, FirstLacking(conflict)});
  peer->MarkRolledBack(lost, leader.rounds.last());
  leader.quorum_deadline.reset();
  catch_up_requests_.push_back(member.id);
}

void Raft::ReportSnapshotSent(const Progress& peer, Index match_index) {
  const SnapshotTransfer* transfer = peer.transfer();
  if (transfer == nullptr || match_index < transfer->snapshot().last_included.index) return;
  Report(SnapshotSent{peer.peer().id, transfer->snapshot().last_included.index,
                      transfer->snapshot().bytes, transfer->sent_bytes()});
}

// Handles a peer's report on how much of a snapshot it has. Such a reply confirms no heartbeat
// round, so it does not count towards a quorum.
void Raft::HandleInstallReply(Time now, const Header& header, const InstallReply& reply) {
  const RoundEcho echo{reply.echo.boot_id, reply.echo.term, /*round=*/0};
  Progress* peer = AnsweringPeer(now, header, reply.term, echo);
  if (peer == nullptr || peer->is_sent_rollback()) return;
  SnapshotTransfer* transfer = peer->transfer();
  if (transfer == nullptr || !transfer->Concerns(reply)) return;
  transfer->Answered(reply);
  peer->SnapshotWritten(now);
}

// "If there exists an N such that N > commitIndex, a majority of matchIndex[i] >= N, and
// log[N].term == currentTerm: set commitIndex = N" (figure 2, §5.4.2).
void Raft::AdvanceCommit(Time now) {
  if (commit_index_ == log_.last_index()) return;
  const Index majority = voter_set().Committed([this](const Member& voter) {
    return ReachedBy(voter, durable_index_, &Progress::match_index);
  });
  if (majority <= commit_index_ || log_.TermAt(majority) != hard_state_.term) return;
  CommitUpTo(majority);
  ConfirmReads(now);
}

}  // namespace tidemark::raft
