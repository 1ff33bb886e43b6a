// Elections with pre-vote (§5.2, §5.4.1; dissertation §4.2.3 and §9.6).
#include <algorithm>
#include <variant>

#include "common/base/assert.h"
#include "node/raft/raft.h"

namespace tidemark::raft {

// Handles an election timeout by starting an election. A candidate instead extends its deadline if
// new measurements show that its current election needs more time.
void Raft::OnElectionTimeout(Time now) {
  auto* const candidate = std::get_if<Candidate>(&role_);
  if (candidate != nullptr && candidate->election_kind != ElectionKind::kPreVote &&
      !IsPersistingOwnVote()) {
    const TimeoutRange timeout_range = timeouts_.DurableReplyTimeout(now);
    if (now < own_election_.started_at + timeout_range.min) {
      candidate->deadline = RandomDeadline(own_election_.started_at, timeout_range);
      return;
    }
    timeouts_.OnElectionFailed();
  }
  StartElection(now);
  ReportTimeouts(now);
}

void Raft::StartElection(Time now) {
  if (!MayCampaign()) return AskWhetherRemoved(now);
  // A leader must be able to write its term's first entry. Without disk space, leave the election
  // to another node.
  if (!HasSpaceToLead()) {
    BecomeFollower({.election_deadline = RandomElectionDeadline(now)});
    return;
  }
  if (IsPersistingOwnVote() || ShouldYieldForSlowDisk()) return PostponeElection(now);
  Campaign(now, is_sole_voter() ? ElectionKind::kElection : ElectionKind::kPreVote);
}

// Makes a learner send pre-vote requests, only to find out whether it was removed while it was
// down. Members do not contact a removed node, but they answer its requests with a RemovalNotice.
void Raft::AskWhetherRemoved(Time now) {
  const Configuration* configuration = log_.configuration();
  const bool is_learner = configuration != nullptr && configuration->Contains(self()) &&
                          !voter_set().Contains(self()) && !removal_index_;
  if (!is_learner) return BecomeFollower({});
  BecomeFollower({.election_deadline = RandomElectionDeadline(now)});
  const RequestVote request = MakeVoteRequest(ElectionKind::kPreVote, hard_state_.term.Next());
  for (const Member& voter : voter_set().Voters()) Send(voter, request, &ready_.immediate_messages);
}

// Returns whether this candidate's own vote is not on disk yet. It must not start another election
// then: if a sync takes longer than an election timeout, each timeout would begin a new term, and
// no vote would ever be durable.
bool Raft::IsPersistingOwnVote() const {
  const auto* candidate = std::get_if<Candidate>(&role_);
  return candidate != nullptr && candidate->election_kind != ElectionKind::kPreVote &&
         !HasOwnVoteOnDisk();
}

// Returns whether this node's vote for itself is on disk. Requires a candidate that has cast that
// vote.
bool Raft::HasOwnVoteOnDisk() const {
  return !has_hard_state_changed_ &&
         persisted_batch_number_ >= std::get<Candidate>(role_).own_vote_batch_number;
}

// Returns whether this node's disk has unacknowledged writes, and the other voters can elect a
// leader without it. Such a node does not campaign, because its disk may be hung.
bool Raft::ShouldYieldForSlowDisk() const {
  return HasUnpersistedWrites() && voter_set().HasMajorityWithout(self());
}

// Postpones the election. A candidate whose own vote is being written stays a candidate in its
// term.
void Raft::PostponeElection(Time now) {
  const Time deadline = RandomElectionDeadline(now);
  auto* candidate = std::get_if<Candidate>(&role_);
  if (candidate == nullptr || candidate->election_kind == ElectionKind::kPreVote) {
    return BecomeFollower({.election_deadline = deadline});
  }
  candidate->deadline = deadline;
}

void Raft::Campaign(Time now, ElectionKind election_kind) {
  TM_ASSERT(MayCampaign());
  const TimeoutRange timeout_range = election_kind == ElectionKind::kPreVote
                                         ? timeouts_.ContactTimeout(now)
                                         : timeouts_.DurableReplyTimeout(now);
  role_ = Candidate{.election_kind = election_kind, .deadline = RandomDeadline(now, timeout_range)};
  const Term term = hard_state_.term.Next();
  if (election_kind != ElectionKind::kPreVote) SetHardState({term, self()});
  if (election_kind != ElectionKind::kPreVote) own_election_ = {term, now};
  const RequestVote request = MakeVoteRequest(election_kind, term);
  // A real vote request is sent only after the candidate's own vote is on disk. A pre-vote request
  // is sent at once.
  auto* outbox = election_kind != ElectionKind::kPreVote ? &ready_.durable_messages
                                                         : &ready_.immediate_messages;
  for (const Member& voter : voter_set().Voters()) {
    if (voter.id != self().id) Send(voter, request, outbox);
  }
  if (election_kind == ElectionKind::kPreVote) std::get<Candidate>(role_).votes.push_back(self());
}

RequestVote Raft::MakeVoteRequest(ElectionKind election_kind, Term term) const {
  return {election_kind, term, log_.last_position(), log_.RecentTermsAt(log_.last_index())};
}

void Raft::CountVotes(Time now) {
  auto& candidate = std::get<Candidate>(role_);
  auto& votes = candidate.votes;
  const bool is_own_vote_durable =
      candidate.election_kind != ElectionKind::kPreVote && HasOwnVoteOnDisk();
  if (is_own_vote_durable && !std::ranges::contains(votes, self())) {
    votes.push_back(self());
    own_election_.requests_sent_at = now;
  }
  if (!voter_set().IsMajority(votes)) return;
  // Check again after a pre-vote, because a snapshot may have shown meanwhile that this node is no
  // longer a voter.
  const bool may_continue = candidate.election_kind != ElectionKind::kPreVote || MayCampaign();
  if (!may_continue || !HasSpaceToLead()) return StartElection(now);
  if (candidate.election_kind == ElectionKind::kPreVote) {
    return Campaign(now, ElectionKind::kElection);
  }
  const bool is_transfer = candidate.election_kind == ElectionKind::kTransfer;
  BecomeLeader(now);
  std::get<Leader>(role_).was_elected_by_transfer = is_transfer;
}

void Raft::HandleRequestVote(Time now, const Header& header, const RequestVote& request) {
  const auto reply = [&](bool granted) {
    SendDurableReply(header, Vote{hard_state_.term, request.election_kind, request.term, granted});
  };
  EnableCampaignIfNeeded(now, header, request);
  if (RefuseIfHistoryDiffers(header, request)) return reply(false);
  if (request.election_kind == ElectionKind::kPreVote) {
    const bool would_vote = CanGrantPreVote(now, request);
    if (would_vote) YieldToCandidate(now, header.from.id, request);
    return reply(would_vote);
  }
  // A node that hears from its leader neither votes nor adopts the term. So a node that was
  // partitioned cannot depose the leader, except in a leadership transfer (dissertation §4.2.3).
  const bool has_leader_contact =
      request.election_kind != ElectionKind::kTransfer && HasRecentLeaderContact(now);
  if (request.term < hard_state_.term || has_leader_contact) return reply(false);
  if (request.term > hard_state_.term) AdoptTerm(now, request.term);
  const bool can_grant = CanGrantVote(header.from, request.last_entry);
  if (can_grant) {
    CastVote(header.from);
    if (auto* follower = std::get_if<Follower>(&role_)) {
      follower->election_deadline = RandomDeadline(now, timeouts_.DurableReplyTimeout(now));
    }
  }
  reply(can_grant);
}

// Lets this node campaign, even as a learner, if it hears no leader and a candidate with an older
// log asks for its vote. That candidate may need the vote but cannot get it, so otherwise no node
// might be elected.
void Raft::EnableCampaignIfNeeded(Time now, const Header& header, const RequestVote& request) {
  const Configuration* const configuration = log_.configuration();
  const bool has_own_cluster_config =
      configuration != nullptr && configuration->cluster == cluster();
  if (!has_own_cluster_config || header.to != self() ||
      request.last_entry >= log_.last_position() || HasRecentLeaderContact(now)) {
    return;
  }
  if (IsNeededInElections()) return;
  is_blocking_election_ = true;
  auto* const follower = std::get_if<Follower>(&role_);
  if (follower != nullptr && follower->election_deadline == Time::Never()) {
    follower->election_deadline = RandomElectionDeadline(now);
  }
}

// Returns whether the candidate's log looks up to date but lacks entries that are committed here,
// which can happen after a disk rollback.
bool Raft::RefuseIfHistoryDiffers(const Header& header, const RequestVote& request) {
  if (!request.recent_terms || request.last_entry < log_.last_position()) return false;
  const Index last_index = request.last_entry.index;
  if (last_index >= commit_index_ && !DiffersFromCommittedLog(last_index, *request.recent_terms)) {
    return false;
  }
  ReportEvent(RefusedVoteForOtherHistory{header.from.id, commit_index_});
  return true;
}

// In a slow cluster, postpones this node's election after it grants a pre-vote, so that the vote is
// not split. If both nodes are asking for pre-votes, the one with the newer log continues; on a
// tie, the one with the smaller name. A node yields only once per term, because the candidate may
// be unable to receive votes.
void Raft::YieldToCandidate(Time now, const NodeId& candidate, const RequestVote& request) {
  if (!timeouts_.IsDurableReplyTimeoutRaised(now) || last_yielded_term_ >= request.term) return;
  auto* const own_candidacy = std::get_if<Candidate>(&role_);
  const bool is_pre_candidate =
      own_candidacy != nullptr && own_candidacy->election_kind == ElectionKind::kPreVote;
  if (is_pre_candidate && request.last_entry == log_.last_position() && self().id < candidate) {
    return;
  }
  last_yielded_term_ = request.term;
  const Time new_deadline =
      std::max(deadline(), RandomDeadline(now, timeouts_.DurableReplyTimeout(now)));
  if (is_pre_candidate) return BecomeFollower({.election_deadline = new_deadline});
  (own_candidacy != nullptr ? own_candidacy->deadline
                            : std::get<Follower>(role_).election_deadline) = new_deadline;
}

bool Raft::CanGrantPreVote(Time now, const RequestVote& request) const {
  return request.term > hard_state_.term && !HasRecentLeaderContact(now) &&
         request.last_entry >= log_.last_position();
}

// "If votedFor is null or candidateId, and candidate's log is at least as up-to-date as receiver's
// log, grant vote" (figure 2). The candidate is a name and an incarnation.
bool Raft::CanGrantVote(const Member& candidate, LogPosition last_entry) const {
  const Member& voted_for = hard_state_.voted_for;
  return (voted_for.id.empty() || voted_for == candidate) && last_entry >= log_.last_position();
}

void Raft::CastVote(const Member& candidate) {
  if (hard_state_.voted_for != candidate) SetHardState({hard_state_.term, candidate});
}

// Estimates the round-trip time from a vote, even one that is too late to count. An election takes
// one round trip and two disk syncs.
void Raft::MeasureVoteRoundTrip(Time now, const Vote& vote) {
  const bool is_durable_vote = vote.election_kind != ElectionKind::kPreVote;
  const bool is_own_election = own_election_.term && vote.request_term == own_election_.term;
  if (!is_durable_vote || !is_own_election || own_election_.requests_sent_at > now ||
      !leader().empty()) {
    return;
  }
  const Duration sync_latency = own_election_.requests_sent_at - own_election_.started_at;
  timeouts_.RecordRoundTrip(now, now - sync_latency - own_election_.requests_sent_at);
  // Measure only the first bootstrap vote, because later ones may come from nodes that started
  // later.
  if (vote.election_kind == ElectionKind::kBootstrap) own_election_ = {};
}

void Raft::HandleVote(Time now, const Header& header, const Vote& vote) {
  MeasureVoteRoundTrip(now, vote);
  const bool is_bootstrap_refused = vote.election_kind == ElectionKind::kBootstrap && !vote.granted;
  if (vote.election_kind == ElectionKind::kBootstrap) {
    bootstrap_votes_.RecordVote(header.from.id, vote.granted);
  }
  if (vote.term > hard_state_.term) {
    // Adopt the voter's higher term. If this node is bootstrapping a cluster, its next request then
    // uses a term that the voter can accept.
    AdoptTerm(now, vote.term);
    return;
  }
  auto* candidate = std::get_if<Candidate>(&role_);
  if (candidate == nullptr || candidate->election_kind != vote.election_kind) return;
  if (is_bootstrap_refused) {
    // Become a follower, so that the next bootstrap attempt uses a later term. The voter may have
    // spent this term's vote on this node before this node lost its data.
    if (vote.request_term == hard_state_.term) BecomeFollower({});
    return;
  }
  const Term election_term =
      vote.election_kind == ElectionKind::kPreVote ? hard_state_.term.Next() : hard_state_.term;
  if (!vote.granted || vote.request_term != election_term) return;
  const bool is_voter =
      vote.election_kind == ElectionKind::kBootstrap || voter_set().Contains(header.from);
  auto& votes = candidate->votes;
  if (!is_voter || std::ranges::contains(votes, header.from)) return;
  votes.push_back(header.from);
  if (vote.election_kind == ElectionKind::kBootstrap) return CountBootstrapVotes(now);
  CountVotes(now);
}

}  // namespace tidemark::raft
