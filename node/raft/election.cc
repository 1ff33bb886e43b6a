// Elections with pre-vote (§5.2, §5.4.1; dissertation §4.2.3 and §9.6).
#include <algorithm>
#include <variant>

#include "common/base/assert.h"
#include "node/raft/raft.h"

namespace tidemark::raft {

// Handles an election timeout by starting an election. A candidate instead extends its deadline if
// new measurements show that its current election needs more time.
void Raft::PassElectionDeadline(Time now) {
  auto* const candidate = std::get_if<Candidate>(&role_);
  if (candidate != nullptr && candidate->election_kind != ElectionKind::kPreVote &&
      !IsWritingItsVote()) {
    const TimeoutRange range = timeouts_.ForDurableReply(now);
    if (now < own_election_.began + range.min) {
      candidate->deadline = DrawDeadline(own_election_.began, range);
      return;
    }
    timeouts_.ElectionFailed();
  }
  StartElection(now);
  ReportTimeouts(now);
}

void Raft::StartElection(Time now) {
  if (!MayCampaign()) return AskWhetherRemoved(now);
  // A leader must be able to write its term's first entry. Without disk space, leave the election
  // to another node.
  if (!HasSpaceToLead()) {
    BecomeFollower({.election_deadline = DrawElectionDeadline(now)});
    return;
  }
  if (IsWritingItsVote() || OthersCanReplaceItsDisk()) return WaitForDisk(now);
  Campaign(now, alone() ? ElectionKind::kElection : ElectionKind::kPreVote);
}

// Makes a learner send pre-vote requests, only to find out whether it was removed while it was
// down. Members do not contact a removed node, but they answer its requests with Removed.
void Raft::AskWhetherRemoved(Time now) {
  const Configuration* configuration = log_.configuration();
  const bool learns = configuration != nullptr && configuration->Names(self()) &&
                      !voter_set().Has(self()) && !removed_at_;
  if (!learns) return BecomeFollower({});
  BecomeFollower({.election_deadline = DrawElectionDeadline(now)});
  const RequestVote request = RequestFor(ElectionKind::kPreVote, hard_state_.term.Next());
  for (const Member& voter : voter_set().Voters()) Send(voter, request, &ready_.send_now);
}

// Returns whether this candidate's own vote is not on disk yet. It must not start another election
// then: if a sync takes longer than an election timeout, each timeout would begin a new term, and
// no vote would ever be durable.
bool Raft::IsWritingItsVote() const {
  const auto* candidate = std::get_if<Candidate>(&role_);
  return candidate != nullptr && candidate->election_kind != ElectionKind::kPreVote &&
         !HasOwnVoteOnDisk();
}

// Returns whether this node's vote for itself is on disk. Requires a candidate that has cast that
// vote.
bool Raft::HasOwnVoteOnDisk() const {
  return !hard_state_changed_ &&
         persisted_sequence_ >= std::get<Candidate>(role_).own_vote_sequence;
}

// Returns whether this node's disk has unacknowledged writes, and the other voters can elect a
// leader without it. Such a node does not campaign, because its disk may be hung.
bool Raft::OthersCanReplaceItsDisk() const {
  return DiskIsBehind() && voter_set().CanDoWithout(self());
}

// Postpones the election. A candidate whose own vote is being written stays a candidate in its
// term.
void Raft::WaitForDisk(Time now) {
  const Time deadline = DrawElectionDeadline(now);
  auto* candidate = std::get_if<Candidate>(&role_);
  if (candidate == nullptr || candidate->election_kind == ElectionKind::kPreVote) {
    return BecomeFollower({.election_deadline = deadline});
  }
  candidate->deadline = deadline;
}

void Raft::Campaign(Time now, ElectionKind election_kind) {
  TM_ASSERT(MayCampaign());
  const TimeoutRange range = election_kind == ElectionKind::kPreVote
                                 ? timeouts_.ForSilence(now)
                                 : timeouts_.ForDurableReply(now);
  role_ = Candidate{.election_kind = election_kind, .deadline = DrawDeadline(now, range)};
  const Term term = hard_state_.term.Next();
  if (election_kind != ElectionKind::kPreVote) SetHardState({term, self()});
  if (election_kind != ElectionKind::kPreVote) own_election_ = {term, now};
  const RequestVote request = RequestFor(election_kind, term);
  // A real vote request is sent only after the candidate's own vote is on disk. A pre-vote request
  // is sent at once.
  auto* out = election_kind != ElectionKind::kPreVote ? &ready_.send_durable : &ready_.send_now;
  for (const Member& voter : voter_set().Voters()) {
    if (voter.id != self().id) Send(voter, request, out);
  }
  if (election_kind == ElectionKind::kPreVote) std::get<Candidate>(role_).votes.push_back(self());
}

RequestVote Raft::RequestFor(ElectionKind election_kind, Term term) const {
  return {election_kind, term, log_.last(), log_.RecentTermsAt(log_.last_index())};
}

void Raft::CountVotes(Time now) {
  auto& candidate = std::get<Candidate>(role_);
  auto& votes = candidate.votes;
  const bool own_is_durable =
      candidate.election_kind != ElectionKind::kPreVote && HasOwnVoteOnDisk();
  if (own_is_durable && std::find(votes.begin(), votes.end(), self()) == votes.end()) {
    votes.push_back(self());
    own_election_.asked = now;
  }
  if (!voter_set().Won(votes)) return;
  // Check again after a pre-vote, because a snapshot may have shown meanwhile that this node is no
  // longer a voter.
  const bool may_go_on = candidate.election_kind != ElectionKind::kPreVote || MayCampaign();
  if (!may_go_on || !HasSpaceToLead()) return StartElection(now);
  if (candidate.election_kind == ElectionKind::kPreVote)
    return Campaign(now, ElectionKind::kElection);
  const bool took_over = candidate.election_kind == ElectionKind::kTransfer;
  BecomeLeader(now);
  std::get<Leader>(role_).took_over = took_over;
}

void Raft::HandleRequestVote(Time now, const Header& header, const RequestVote& request) {
  const auto answer = [&](bool granted) {
    Reply(header, Vote{hard_state_.term, request.election_kind, request.term, granted});
  };
  CampaignIfNeeded(now, header, request);
  if (RefusesHistory(header, request)) return answer(false);
  if (request.election_kind == ElectionKind::kPreVote) {
    const bool would_vote = GrantsPreVote(now, request);
    if (would_vote) YieldToCandidate(now, header.from.id, request);
    return answer(would_vote);
  }
  // A node that hears from its leader neither votes nor adopts the term. So a node that was
  // partitioned cannot depose the leader, except in a leadership transfer (dissertation §4.2.3).
  const bool sticky = request.election_kind != ElectionKind::kTransfer && Sticky(now);
  if (request.term < hard_state_.term || sticky) return answer(false);
  if (request.term > hard_state_.term) AdoptTerm(now, request.term);
  const bool grants = GrantsVote(header.from, request.last);
  if (grants) {
    CastVote(header.from);
    if (auto* follower = std::get_if<Follower>(&role_)) {
      follower->election_deadline = DrawDeadline(now, timeouts_.ForDurableReply(now));
    }
  }
  answer(grants);
}

// Lets this node campaign, even as a learner, if it hears no leader and a candidate with an older
// log asks for its vote. That candidate may need the vote but cannot get it, so otherwise no node
// might be elected.
void Raft::CampaignIfNeeded(Time now, const Header& header, const RequestVote& request) {
  const Configuration* const configuration = log_.configuration();
  const bool has_own = configuration != nullptr && configuration->cluster == cluster();
  if (!has_own || header.to != self() || request.last >= log_.last() || Sticky(now)) return;
  if (IsNeededInElections()) return;
  blocks_election_ = true;
  auto* const follower = std::get_if<Follower>(&role_);
  if (follower != nullptr && follower->election_deadline == Time::Never()) {
    follower->election_deadline = DrawElectionDeadline(now);
  }
}

// Returns whether the candidate's log looks up to date but lacks entries that are committed here,
// which can happen after a disk rollback.
bool Raft::RefusesHistory(const Header& header, const RequestVote& request) {
  if (!request.history || request.last < log_.last()) return false;
  const Index last = request.last.index;
  if (last >= commit_index_ && !DiffersInCommitted(last, *request.history)) return false;
  Report(RefusedOtherHistory{header.from.id, commit_index_});
  return true;
}

// In a slow cluster, postpones this node's election after it grants a pre-vote, so that the vote is
// not split. If both nodes are asking for pre-votes, the one with the newer log continues; on a
// tie, the one with the smaller name. A node yields only once per term, because the candidate may
// be unable to receive votes.
void Raft::YieldToCandidate(Time now, const NodeId& candidate, const RequestVote& request) {
  if (!timeouts_.DurableReplyIsLengthened(now) || yielded_in_ >= request.term) return;
  auto* const own = std::get_if<Candidate>(&role_);
  const bool asks_too = own != nullptr && own->election_kind == ElectionKind::kPreVote;
  if (asks_too && request.last == log_.last() && self().id < candidate) return;
  yielded_in_ = request.term;
  const Time until = std::max(deadline(), DrawDeadline(now, timeouts_.ForDurableReply(now)));
  if (asks_too) return BecomeFollower({.election_deadline = until});
  (own != nullptr ? own->deadline : std::get<Follower>(role_).election_deadline) = until;
}

bool Raft::GrantsPreVote(Time now, const RequestVote& request) const {
  return request.term > hard_state_.term && !Sticky(now) && request.last >= log_.last();
}

// "If votedFor is null or candidateId, and candidate's log is at least as up-to-date as receiver's
// log, grant vote" (figure 2). The candidate is a name and an incarnation.
bool Raft::GrantsVote(const Member& candidate, LogPosition last) const {
  const Member& voted_for = hard_state_.voted_for;
  return (voted_for.id.empty() || voted_for == candidate) && last >= log_.last();
}

void Raft::CastVote(const Member& candidate) {
  if (hard_state_.voted_for != candidate) SetHardState({hard_state_.term, candidate});
}

// Estimates the round-trip time from a vote, even one that is too late to count. An election takes
// one round trip and two disk syncs.
void Raft::MeasureElection(Time now, const Vote& vote) {
  const bool was_written = vote.election_kind != ElectionKind::kPreVote;
  const bool is_own = own_election_.term && vote.asked_term == own_election_.term;
  if (!was_written || !is_own || own_election_.asked > now || !leader().empty()) return;
  const Duration sync = own_election_.asked - own_election_.began;
  timeouts_.RoundTripTook(now, now - sync - own_election_.asked);
  // Measure only the first bootstrap vote, because later ones may come from nodes that started
  // later.
  if (vote.election_kind == ElectionKind::kBootstrap) own_election_ = {};
}

void Raft::HandleVote(Time now, const Header& header, const Vote& vote) {
  MeasureElection(now, vote);
  const bool refused_bootstrap = vote.election_kind == ElectionKind::kBootstrap && !vote.granted;
  if (vote.election_kind == ElectionKind::kBootstrap)
    bootstrap_answers_.Answered(header.from.id, vote.granted);
  if (vote.term > hard_state_.term) {
    // Adopt the voter's higher term. If this node is bootstrapping a cluster, its next request then
    // uses a term that the voter can accept.
    AdoptTerm(now, vote.term);
    return;
  }
  auto* candidate = std::get_if<Candidate>(&role_);
  if (candidate == nullptr || candidate->election_kind != vote.election_kind) return;
  if (refused_bootstrap) {
    // Become a follower, so that the next bootstrap attempt uses a later term. The voter may have
    // spent this term's vote on this node before this node lost its data.
    if (vote.asked_term == hard_state_.term) BecomeFollower({});
    return;
  }
  const Term stands_in =
      vote.election_kind == ElectionKind::kPreVote ? hard_state_.term.Next() : hard_state_.term;
  if (!vote.granted || vote.asked_term != stands_in) return;
  const bool has_vote =
      vote.election_kind == ElectionKind::kBootstrap || voter_set().Has(header.from);
  auto& votes = candidate->votes;
  if (!has_vote || std::find(votes.begin(), votes.end(), header.from) != votes.end()) return;
  votes.push_back(header.from);
  if (vote.election_kind == ElectionKind::kBootstrap) return CountBootstrapVotes(now);
  CountVotes(now);
}

}  // namespace tidemark::raft
