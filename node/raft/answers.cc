// The leader: handles the answers of its peers, and commits entries (§5.3, §5.4.2).
#include <variant>

#include "common/base/assert.h"
#include "common/base/overloaded.h"
#include "node/raft/raft.h"

namespace tidemark::raft {

// Returns the peer that has answered, in `term`, a message of this leadership. Returns null if the
// answer is for another leadership; this node may not lead any more then. The caller must call
// CountAnswer if the answer counts.
Progress* Raft::AnsweringPeer(Time now, const Header& header, Term term, const RoundEcho& echo) {
  if (term > hard_state_.term) AdoptTerm(now, term);
  if (!leads() || term != hard_state_.term) return nullptr;
  // The answer is for another leadership, perhaps a former one of this node.
  if (echo.term != hard_state_.term || echo.boot_id != identity_.boot_id) return nullptr;
  Progress* peer = FindPeer(header.from.id);
  if (peer == nullptr || peer->peer() != header.from) return nullptr;
  const Rounds& rounds = std::get<Leader>(role_).rounds;
  return echo.round <= rounds.last() ? peer : nullptr;
}

// The answer shows that the peer has this node's log up to `has`.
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

// An answer that proves a rollback does not count. The peer may have elected another leader
// meanwhile and have forgotten it.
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

// These answers prove no round, and do not show that the peer is there: the heartbeats do that.
void Raft::HandleInstallReply(Time now, const Header& header, const InstallReply& reply) {
  const RoundEcho echo{reply.echo.boot_id, reply.echo.term, /*round=*/0};
  Progress* peer = AnsweringPeer(now, header, reply.term, echo);
  if (peer == nullptr || peer->is_sent_rollback()) return;
  SnapshotTransfer* transfer = peer->transfer();
  if (transfer == nullptr || !transfer->Concerns(reply)) return;
  InstallReply answer = reply;
  if (!rules_.any_probe_detects_lost_piece && answer.echo.probe < transfer->last_probe())
    answer.echo.probe = 0;
  transfer->Answered(answer);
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
